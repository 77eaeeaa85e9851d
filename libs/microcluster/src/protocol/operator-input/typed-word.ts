/** Detects common mistakes in typed or pasted values, and quotes such values in error messages. */

/** Detects stray white space and quotes. Returns the end of an error message, or `undefined` if there are none. */
export function wordFault(word: string): string | undefined {
  if (/^[\s\p{Cf}]|[\s\p{Cc}\p{Cf}]$/u.test(word)) {
    return 'begins or ends with white space, such as a Windows line ending; remove it';
  }
  if (/^["'\p{Pi}\p{Pf}„]|["'\p{Pi}\p{Pf}]$/u.test(word)) {
    return 'has quotes, which only a shell strips; remove them';
  }
  return undefined;
}

/** Parses a boolean environment variable in the usual spellings. Returns `undefined` for any other value. */
export function parseEnvFlag(text: string): boolean | undefined {
  const word = text.trim().toLowerCase();
  if (['1', 'true', 'yes', 'on'].includes(word)) return true;
  return ['', '0', 'false', 'no', 'off'].includes(word) ? false : undefined;
}

/** Quotes the text as a single shell argument, if necessary. */
export function shellWord(text: string): string {
  return /^[\w./:@%+=,-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}

const LONGEST = 200;

/** Puts the text in double quotes on one line. Invisible characters are escaped, and a very long text is truncated. */
export function quoted(text: string): string {
  const cut = text.length > LONGEST ? `${text.slice(0, LONGEST)}...` : text;
  return `"${visible(cut).replaceAll('\n', '\\n')}"`;
}

/** Escapes control characters, format characters and unusual spaces in an error message. Newlines are kept. */
export function visible(text: string): string {
  return text.replaceAll(/(?!\n)[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}]|(?! )\p{Zs}/gu, (character) => {
    if (character === '\r') return '\\r';
    if (character === '\t') return '\\t';
    return `\\u{${character.codePointAt(0)?.toString(16)}}`;
  });
}
