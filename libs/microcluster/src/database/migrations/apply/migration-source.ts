/**
 * Tells two migration functions apart by their source text. A build can rename any variable, and can replace a constant
 * with its value. Only the strings in a function, which are mostly its SQL, therefore distinguish it.
 */

/** The expression in a template string. It can contain one more level of braces. */
const PLACEHOLDER = /\$\{(?:[^{}]|\{[^{}]*\})*\}/g;
/** Captures a string. It also matches comments and regular expressions, because they can contain quotes. */
const STRING =
  /\/\*[^]*?\*\/|\/\/.*|(?<=[(,=:!&|?]\s*)\/(?:\\.|[^/\\\n])+\/|("[^"\\]*(?:\\[^][^"\\]*)*"|'[^'\\]*(?:\\[^][^'\\]*)*'|`[^`\\]*(?:\\[^][^`\\]*)*`)/g;
const CONCATENATION = /["'`]\s*\+|\+\s*["'`]/;

/** Whether no build of the function `other` can have the source text `source`. It returns false if in doubt. */
export function isDistinct(source: string, other: string): boolean {
  if (!hasOwnString(source, other)) return false;
  // The string may be a constant of `other` that a build has inlined.
  return hasOwnString(other, source) || outlineOf(source) !== outlineOf(other);
}

/** Whether `source` has a string that `other` lacks. */
export function hasOwnString(source: string, other: string): boolean {
  const others = stringsOf(other).join('\n');
  return stringsOf(source).some((text) => /\w/.test(text) && !others.includes(text));
}

/**
 * The literal parts of the strings, without what the checksum ignores. A quote marks where a string begins or ends,
 * unless a build may join it with another one.
 */
function stringsOf(source: string): string[] {
  const quote = CONCATENATION.test(source) ? '' : "'";
  return [...source.replaceAll(PLACEHOLDER, '\0').matchAll(STRING)].flatMap(([, text = '']) =>
    `${quote}${text.replaceAll(/[\s'"`\\;,(){}]/g, '')}${quote}`.split('\0'),
  );
}

/** The loops and the calls of the database, in order. */
function outlineOf(source: string): string {
  const code = source.replaceAll(STRING, '').replaceAll(/\bwhile\b/g, 'for');
  return String(code.match(/\bfor\b|\.(?:query|execute)\b/g));
}
