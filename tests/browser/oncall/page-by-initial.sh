#!/bin/sh
# The paging command for page-results.mjs. It sends nothing.
case $1 in
a*) exit 1 ;;
b*) exit 67 ;;
esac
