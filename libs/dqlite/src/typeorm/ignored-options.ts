/** Reports the options of TypeORM's drivers, which have no effect here. */
import type { BaseDataSourceOptions } from 'typeorm/data-source/BaseDataSourceOptions.js';
import { DqliteError } from '../errors/index.js';
import { warnOnce } from './warn-once.js';

const NOT_ENCRYPTED = 'the database is not encrypted; encrypt the file system instead';
const WRITABLE = 'the database accepts writes; use readTransaction() instead';

/** The options of the SQLite drivers that protect data, and what to do instead. */
const REJECTED: Readonly<Record<string, string>> = {
  key: NOT_ENCRYPTED,
  encryptionKey: NOT_ENCRYPTED,
  readonly: WRITABLE,
  readOnly: WRITABLE,
  fileMustExist: 'the engine creates a missing database; check for it before you open it',
  // The function may set a key or `query_only`.
  prepareDatabase: 'connections cannot be given keys, functions, extensions or settings',
};

/** For each other option of `better-sqlite3`, why it has no effect or what to use instead. */
const ADVICE: Readonly<Record<string, string>> = {
  timeout: "set the engine's deadlineMs, or use withOptions({ deadlineMs })",
  verbose: "use the option 'logging' instead",
  nativeBinding: 'better-sqlite3 is not used',
  statementCacheSize: 'the engine caches statements itself',
  enableWAL: 'the database always uses a write-ahead log',
};

const BIGINTS = 'bigints and decimals are read as strings; convert them in a transformer';
const ZONES = "times without a zone are in the process's zone; set the variable TZ instead";

/** The options of the PostgreSQL and MySQL drivers that change results. */
const PORTED_ADVICE: Readonly<Record<string, string>> = {
  parseInt8: BIGINTS,
  supportBigNumbers: BIGINTS,
  bigNumberStrings: BIGINTS,
  timezone: ZONES,
  useUTC: ZONES,
  dateStrings: 'timestamps are read as dates; convert them in a transformer',
  charset: "text is UTF-8, and a column's option 'collation' determines how it is compared",
};

type TypeormOption = Exclude<
  keyof BaseDataSourceOptions,
  'type' | 'poolSize' | 'extra' | 'typename'
>;
type OwnOption =
  | 'allowDifferences'
  | 'consistency'
  | 'maxStalenessMs'
  | 'portedFrom'
  | 'sharedCommit';

/** The options that have an effect. The type makes the compiler report a new option of TypeORM. */
const EFFECTIVE: Readonly<Record<TypeormOption | OwnOption, true>> = {
  allowDifferences: true,
  cache: true,
  consistency: true,
  dropSchema: true,
  entities: true,
  entityPrefix: true,
  entitySkipConstructor: true,
  invalidWhereValuesBehavior: true,
  isolateWhereStatements: true,
  isolationLevel: true,
  logger: true,
  logging: true,
  maxQueryExecutionTime: true,
  maxStalenessMs: true,
  metadataTableName: true,
  migrations: true,
  migrationsRun: true,
  migrationsTableName: true,
  migrationsTransactionMode: true,
  namingStrategy: true,
  portedFrom: true,
  relationLoadStrategy: true,
  sharedCommit: true,
  subscribers: true,
  synchronize: true,
};

/** @throws DqliteError `MISUSE` for an option that would protect data. The others cause a warning. */
export function checkIgnoredOptions(options: { readonly portedFrom?: string }): void {
  for (const [name, value] of Object.entries(options)) {
    if (value && Object.hasOwn(REJECTED, name)) {
      const reason = `it has no effect, because ${REJECTED[name]}. Remove the option`;
      throw new DqliteError('MISUSE', { what: `The TypeORM option '${name}'`, reason });
    }
    // With `portedFrom`, every unknown option may be one of the original driver.
    const isUnknown = options.portedFrom && value !== undefined && !Object.hasOwn(EFFECTIVE, name);
    const advice = Object.hasOwn(ADVICE, name)
      ? value && ADVICE[name]
      : isUnknown && (PORTED_ADVICE[name] ?? 'the data source does not use the original driver');
    if (advice) warnAboutIgnored(`The TypeORM option '${name}'`, String(advice));
  }
}

/** Only for an option without which the data is as safe. */
export function warnAboutIgnored(option: string, advice: string): void {
  warnOnce('DQLITE_IGNORED_OPTION', `${option} has no effect: ${advice}. Remove it.`);
}
