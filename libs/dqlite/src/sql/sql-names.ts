/** Quotes and compares the names of tables, columns and other objects. */

/** Double-quotes a name. */
export function quoteAlways(name: string): string {
  return `"${name.replaceAll('"', '""')}"`;
}

/** Quotes a column in backticks. SQLite rejects an unknown one, but would read it as a string in double quotes. */
export function quoteWithBackticks(name: string): string {
  return `\`${name.replaceAll('`', '``')}\``;
}

/** A name in the form in which SQLite compares names: only ASCII letters are case-insensitive. */
export function foldName(name: string): string {
  return name.replaceAll(/[A-Z]+/g, (letters) => letters.toLowerCase());
}
