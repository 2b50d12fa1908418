import js from '@eslint/js';
import stylistic from '@stylistic/eslint-plugin';
import { defineConfig } from 'eslint/config';
import globals from 'globals';

export default defineConfig(js.configs.recommended, {
  // Some functions run in the page.
  languageOptions: { globals: { ...globals.node, ...globals.browser } },
  plugins: { '@stylistic': stylistic },
  rules: {
    '@stylistic/max-len': ['error', 140],
    '@stylistic/quotes': ['error', 'single', { avoidEscape: true }],
    '@stylistic/semi': 'error',
    eqeqeq: 'error',
    'prefer-const': 'error',
  },
});
