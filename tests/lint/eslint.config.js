// What ESLint recommends, for the page, its worker, and the tests in Node.js.

import js from '@eslint/js';
import globals from 'globals';

export default [
  { ignores: ['**/node_modules/**'] },
  js.configs.recommended,
  {
    basePath: '../..',
    rules: { 'no-control-regex': 'off', 'prefer-const': 'error', eqeqeq: 'error' },
    languageOptions: { globals: { ...globals.browser, ...globals.node } },
  },
  {
    files: ['**/assets/**/*.js'],
    rules: {
      'no-multi-str': 'error',
      'no-restricted-syntax': [
        'error',
        {
          selector: String.raw`TemplateElement[value.raw=/\n *\x2f[\x2f*]/]`,
          message: 'The build removes lines that begin like a comment. Write the line break before this one as \\n.',
        },
      ],
    },
  },
  { files: ['**/worker.js', '**/service-worker/*.js'], languageOptions: { globals: globals.serviceworker } },
  // The worker's parts are classic scripts, which share their functions.
  { files: ['**/service-worker/*.js'], languageOptions: { sourceType: 'script' } },
];
