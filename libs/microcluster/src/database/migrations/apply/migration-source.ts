/**
 * Tells two migration functions apart by their source text. A bundler can number or prefix a name, and can replace a
 * constant with its value. A minifier can change any name, so that only the strings distinguish a function.
 */

/** The expression in a template string. It can contain one more level of braces. */
const PLACEHOLDER = /\$\{(?:[^{}]|\{[^{}]*\})*\}/g;
/** Captures a string. It also matches comments and regular expressions, because they can contain quotes. */
const STRING =
  /\/\*[^]*?\*\/|\/\/.*|(?<=[(,=:!&|?]\s*)\/(?:\\.|[^/\\\n])+\/|("[^"\\]*(?:\\[^][^"\\]*)*"|'[^'\\]*(?:\\[^][^'\\]*)*'|`[^`\\]*(?:\\[^][^`\\]*)*`)/g;
const CONCATENATION = /["'`]\s*\+|\+\s*["'`]/;

/** Whether `other` cannot be a later build of the function that had the text `source`. It returns false if in doubt. */
export function isDistinct(source: string, other: string): boolean {
  const isMinified = !/ => |\) \{/.test(codeOf(source));
  if (!isMinified && hasOtherTerms(source, other)) return true;
  if (!hasOwnString(source, other)) return false;
  // The string may be a constant of `other` that a build has inlined.
  return hasOwnString(other, source) || outlineOf(source) !== outlineOf(other);
}

/** Whether a bundler may have turned `name` into `other`, as it does if several modules declare a name. */
export function isVariant(name: string, other: string): boolean {
  const stem = (text: string): string => `_${text.replace(/\$?\d+$/, '')}`;
  // It names a default import after its module.
  const isDefault = (text: string): boolean => stem(text).endsWith('_default');
  return stem(other).endsWith(stem(name)) || (isDefault(other) && !isDefault(name));
}

/** Whether `other` has a new name, or has other values although no constant has been inlined. */
function hasOtherTerms(source: string, other: string): boolean {
  const [names, others] = [namesOf(source), namesOf(other)];
  if (!others.every((it) => names.some((name) => isVariant(name, it)))) return true;
  const valuesOf = (text: string): string =>
    String([stringsOf(text), codeOf(text).match(/(?<![\w$])\d+/g)]);
  return names.length === others.length && valuesOf(source) !== valuesOf(other);
}

function namesOf(source: string): string[] {
  const code = codeOf(source) + (source.match(PLACEHOLDER) ?? []).join('').replaceAll('${', ' ');
  return code.match(/(?<![\w$])[A-Za-z_$][\w$]*/g) ?? [];
}

/** The text without strings, comments and regular expressions. */
function codeOf(source: string): string {
  return source.replaceAll(STRING, '');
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
  const code = codeOf(source).replaceAll(/\bwhile\b/g, 'for');
  return String(code.match(/\bfor\b|\.(?:query|execute)\b/g));
}
