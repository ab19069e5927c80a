#!/usr/bin/env bash
# Runs the drill reconnect_storm, whose claim `plainsong drill --help` states.
#
# Method:  kill -9 the leader; 500 connections at once to the other four replicas, each with a login and a keyed
#          message, without waiting for each other. A refused client tries again under its key.
# Pass:    as kill_leader, counted over all writers; clients=500 (storm_ms: until the last one had its ok).
. "$(dirname -- "${BASH_SOURCE[0]}")/drill.inc.sh"
drill reconnect_storm "$@"
