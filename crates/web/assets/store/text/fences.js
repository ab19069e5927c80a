// @ts-check
// Blocks of code between fences of three backticks. Pure.

/** A single word after the opening fence. */
const FIRST_WORD = /^```([a-z][\w+#-]{0,19}) *\n(?!```|$)/i;
const COMMON_LANGUAGES =
  /^(?:(?:ba|z)?sh|shell|console|c|cpp|c\+\+|css|diff|go|html|java|js|javascript|json|py|python|ruby|rust|sql|text|toml|ts|typescript|xml|ya?ml)$/i;

/** Whether a text ends inside a block. @param {string} text */
export const endsInCode = (text) => (text.match(/`{3,}/g)?.length ?? 0) % 2 === 1;

/**
 * Splits a block into its language, which may be empty, and its code. People who close a block on its last line of code also begin the
 * code on the first line, so there only a common language counts as one.
 * @param {string} block
 */
export function readBlock(block) {
  const [, word = ''] = block.match(FIRST_WORD) ?? [];
  const language = COMMON_LANGUAGES.test(word) || /\n```\n?$/.test(block) ? word : '';
  return {
    language,
    code: block
      .slice(3 + language.length)
      .replace(/^ *\n/, '')
      .replace(/\n?```\n?$/, ''),
  };
}
