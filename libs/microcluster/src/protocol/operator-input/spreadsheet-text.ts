/** Keeps a spreadsheet from evaluating the text of a CSV cell. */

/** A spreadsheet evaluates a cell that begins with one of these, even after white space. */
const FORMULA = /^\s*[=+\-@＝＋－＠]/;
/** A negative number, or the hyphen that stands for no value. */
const NEGATIVE = /^-(?:\d+(?:\.\d+)?(?:e[+-]?\d+)?)?$/i;

/** Puts an apostrophe before a text that a spreadsheet would evaluate as a formula. */
export function spreadsheetText(text: string): string {
  return FORMULA.test(text) && !NEGATIVE.test(text) ? `'${text}` : text;
}
