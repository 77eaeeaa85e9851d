/** Warns about the options of TypeORM's `better-sqlite3` driver, which have no effect here. */

/** For each option, why it has no effect or what to use instead. */
const ADVICE: Readonly<Record<string, string>> = {
  prepareDatabase:
    'the function is never called, because connections cannot be given functions, extensions or settings',
  key: 'the database is not encrypted; encrypt the file system instead',
  readonly: 'the database accepts writes; use readTransaction() instead',
  fileMustExist: 'the engine creates a missing database',
  timeout: "set the engine's deadlineMs, or use withOptions({ deadlineMs })",
  verbose: "use the option 'logging' instead",
  nativeBinding: 'better-sqlite3 is not used',
  statementCacheSize: 'the engine caches statements itself',
  enableWAL: 'the database always uses a write-ahead log',
};

/** Warn only once per option, because a daemon creates several data sources from the same options. */
const warned = new Set<string>();

/** These options are not rejected, because applications that pass them must still start after an upgrade. */
export function warnAboutIgnoredOptions(options: object): void {
  for (const [name, advice] of Object.entries(ADVICE)) {
    if (!Reflect.get(options, name) || warned.has(name)) continue;
    warned.add(name);
    process.emitWarning(`The TypeORM option '${name}' has no effect: ${advice}. Remove it.`, {
      code: 'DQLITE_IGNORED_OPTION',
    });
  }
}
