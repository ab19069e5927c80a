// @ts-check
// The writing systems in which a word can end without a space, as in chat/src/types/mention/scripts.rs.

/** Thai, Lao, Tibetan, Burmese, Khmer, Chinese, Japanese and Korean. */
export const UNSPACED =
  /[\u0e00-\u109f\u1100-\u11ff\u1780-\u17ff\u3005-\u3007\u3040-\u31ff\u3400-\u9fff\uac00-\ud7ff\uf900-\ufaff\uff66-\uffdc\u{20000}-\u{3ffff}]/u;

/** The contents of a class of characters. */
export const CJK_PUNCTUATION = '\u3001-\u3004\u3008-\u301f！（），：；？｡､';
