/** Undoes the changes that browsers, editors and file managers make to a file name. */

/**
 * Guesses the original name of a saved file. `report (1).sql.txt`, `report - Copy.sql` and wget's `report.sql.1` all
 * become `report.sql`. The result is lowercase, because some file systems are case-insensitive.
 */
export function originalName(name: string): string {
  return name
    .toLowerCase()
    .replace(/\.(?:txt|\d{1,2}|filepart)$/, '')
    .replace(/ [^.]*|\(\d+\)/, '');
}
