/** Decodes pasted base64. It ignores extra characters from copying, and tolerates missing padding. */

/** All Unicode white space and zero-width characters: byte order marks, zero-width spaces, soft hyphens. */
const INVISIBLE = /[\s\p{Cf}]+/gu;
/** Leading and trailing quotes, brackets, punctuation and Markdown asterisks. */
const AROUND = /^[^A-Za-z0-9+/]+|(?<=[A-Za-z0-9+/=])[^A-Za-z0-9+/=]+$/gu;
/** Here and above, the lookbehind keeps the search linear: it tries each run of characters only from its start. */
const PADDING = /(?<!=)=+$/;
/** The prefix that mail programs add to quoted lines. */
const QUOTATION = /^[\s>]+/gm;
const NON_BASE64 = /[^A-Za-z0-9+/]/u;

/** The result of decoding pasted text. */
export type Pasted =
  | { readonly bytes: Buffer }
  /** Why the text is not base64, as the end of an error message. */
  | { readonly fault: string };

/** The text may be a secret, so an error quotes at most one invalid character from it. */
export function readPastedBase64(text: string): Pasted {
  const digits = text
    .replace(QUOTATION, '')
    .replace(INVISIBLE, '')
    .replace(AROUND, '')
    .replace(PADDING, '');
  if (digits === '') return { fault: 'it is empty' };
  const [foreign] = NON_BASE64.exec(digits) ?? [];
  if (foreign === '=') return { fault: 'something follows its end, perhaps a second token' };
  if (foreign !== undefined) {
    return { fault: `it is not base64, because it contains ${JSON.stringify(foreign)}` };
  }
  const bytes = Buffer.from(digits, 'base64');
  // If characters were lost or added, the last digit has leftover bits.
  if (bytes.toString('base64').replace(PADDING, '') !== digits) {
    return { fault: 'characters are missing or were added' };
  }
  return { bytes };
}
