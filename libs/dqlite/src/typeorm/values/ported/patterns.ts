/** Builds GLOB patterns. SQLite's LIKE always ignores the case of ASCII letters, and never that of other letters. */

/** Which differences between letters a comparison ignores. */
export type Folding = 'none' | 'ASCII case' | 'case' | 'case and accents';

/** SQLite's limit. */
export const MAX_PATTERN_BYTES = 50_000;

/** The GLOB pattern for a LIKE pattern in which a backslash escapes the next character. */
export function likeToGlob(pattern: string, folding: Folding): string {
  return pattern.replaceAll(/\\(.)|./gsu, (match, escaped: string | undefined) => {
    if (match === '%') return '*';
    return match === '_' ? '?' : textToGlob(escaped ?? match, folding);
  });
}

/** The GLOB pattern that matches exactly this text. */
export function textToGlob(text: string, folding: Folding): string {
  return text.replaceAll(/[*?[\p{L}]/gu, (character) => {
    const letters =
      folding === 'none'
        ? undefined
        : classes.getOrInsertComputed(folding, letterClasses).get(character);
    if (letters !== undefined) return `[${letters}]`;
    return '*?['.includes(character) ? `[${character}]` : character;
  });
}

const classes = new Map<Folding, ReadonlyMap<string, string>>();

/** For each letter that is equal to others, all of them. */
function letterClasses(folding: Folding): ReadonlyMap<string, string> {
  // MySQL's default collation is the first level of the Unicode Collation Algorithm.
  const compare =
    folding !== 'case and accents'
      ? byLowerCase
      : new Intl.Collator('en', { sensitivity: 'base' }).compare;
  const groups: string[][] = [];
  for (const letter of casedLetters(folding === 'ASCII case' ? 0x80 : 0x20000).toSorted(compare)) {
    const group = groups.at(-1);
    if (group?.[0] !== undefined && compare(group[0], letter) === 0) group.push(letter);
    else groups.push([letter]);
  }
  return new Map(
    groups.flatMap((group) => group.map((letter) => [letter, group.join('')] as const)),
  );
}

function byLowerCase(a: string, b: string): number {
  return (a.toLowerCase().codePointAt(0) ?? 0) - (b.toLowerCase().codePointAt(0) ?? 0);
}

/** The cased letters below a code point. Unicode has them only in its first two planes. */
function casedLetters(end: number): string[] {
  const all = Array.from({ length: end }, (_, code) => String.fromCodePoint(code));
  return all.filter((character) => /(?=\p{L})\p{Changes_When_Casemapped}/u.test(character));
}
