/** Decides whether a name is a misspelling of another. A match stops the daemon, so a name with other words is none. */

export function isNearMiss(name: string, known: string): boolean {
  const [given, wanted] = [wordsOf(name), wordsOf(known)];
  if (isWithinEdits(given.join(''), wanted.join(''), 1)) return true;
  // Require our prefix, because another program's UPDATE_SCHEMA is no misspelling of SCHEMA_UPDATE.
  if (!given.some((word) => isWithinEdits(word, 'MICROCLUSTER', 2))) return false;
  const words = new Set(['MICROCLUSTER', ...wanted]);
  return (
    given.length === words.size &&
    [...words].every((word) => given.some((typed) => isSameWord(typed, word)))
  );
}

function wordsOf(name: string): string[] {
  return (
    name
      .toUpperCase()
      .replace(/MICRO[\W_]/, 'MICRO')
      .match(/[A-Z\d]+/g) ?? []
  );
}

/** Accepts an abbreviation such as DIR. Two edits would turn a short word into another, such as NAME into NODE. */
function isSameWord(typed: string, word: string): boolean {
  if (typed.length >= 3 && word.startsWith(typed)) return true;
  return isWithinEdits(typed, word, word.length < 8 ? 1 : 2);
}

/** An edit adds, removes or replaces a letter, or swaps two adjacent ones. */
function isWithinEdits(a: string, b: string, edits: number): boolean {
  if (a === b || edits === 0) return a === b;
  if (a[0] === b[0]) return isWithinEdits(a.slice(1), b.slice(1), edits);
  const swapped = a.charAt(1) + a.charAt(0) + a.slice(2);
  const rest = (left: string, right: string): boolean => isWithinEdits(left, right, edits - 1);
  return (
    rest(a.slice(1), b) || rest(a, b.slice(1)) || rest(a.slice(1), b.slice(1)) || rest(swapped, b)
  );
}
