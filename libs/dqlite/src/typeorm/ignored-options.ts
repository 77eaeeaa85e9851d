/** Warns about the options of TypeORM's drivers, which have no effect here. */
import type { BaseDataSourceOptions } from 'typeorm/data-source/BaseDataSourceOptions.js';
import { warnOnce } from './warn-once.js';

/** For each option of `better-sqlite3`, why it has no effect or what to use instead. */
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
type OwnOption = 'consistency' | 'maxStalenessMs' | 'portedFrom' | 'sharedCommit';

/** The options that have an effect. The type makes the compiler report a new option of TypeORM. */
const EFFECTIVE: Readonly<Record<TypeormOption | OwnOption, true>> = {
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

/** With `portedFrom`, every unknown option may be one of the original driver. */
export function warnAboutIgnoredOptions(options: { readonly portedFrom?: string }): void {
  for (const [name, value] of Object.entries(options)) {
    const isUnknown = options.portedFrom && value !== undefined && !Object.hasOwn(EFFECTIVE, name);
    const advice = Object.hasOwn(ADVICE, name)
      ? value && ADVICE[name]
      : isUnknown && (PORTED_ADVICE[name] ?? 'the data source does not use the original driver');
    if (advice) warnAboutIgnored(`The TypeORM option '${name}'`, String(advice));
  }
}

/** An ignored option is not rejected, because applications that pass it must still start after an upgrade. */
export function warnAboutIgnored(option: string, advice: string): void {
  warnOnce('DQLITE_IGNORED_OPTION', `${option} has no effect: ${advice}. Remove it.`);
}
