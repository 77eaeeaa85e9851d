/** The options of the data source, and their checks. The options of TypeORM's drivers have no effect here. */
import type { BaseDataSourceOptions } from 'typeorm/data-source/BaseDataSourceOptions.js';
import type { Consistency } from '../client/index.js';
import { checkReadOptions } from '../client/local/read-options.js';
import type { SqlEngine } from '../engine/engine.js';
import { DqliteError } from '../errors/index.js';
import { chooseRules } from './choose-rules.js';
import type { ValueRules } from './values/value-rules.js';
import type { PortedFrom } from './values/value-type.js';
import { warnAboutIgnored } from './warn-once.js';

/** TypeORM's common options, with `engine` in place of the type and the connection settings. */
export interface DqliteDataSourceOptions extends Omit<
  BaseDataSourceOptions,
  'type' | 'poolSize' | 'extra' | 'typename'
> {
  /**
   * The database. The data source opens it in `initialize()` and closes it in `destroy()`. Pass a factory if the data
   * source must be initialized again after `destroy()`.
   */
  readonly engine: SqlEngine | (() => SqlEngine);
  /**
   * Whether `transaction()` and `save()` share their commits with concurrent transactions. A transaction then reads the
   * writes of earlier ones before a quorum has stored them. Default false. `withOptions()` overrides this option.
   */
  readonly sharedCommit?: boolean;
  /** The consistency level of reads. Default `linearizable`. `withOptions()` overrides this option. */
  readonly consistency?: Consistency;
  /** How stale a `local` read may be, in milliseconds. Default 5000. `withOptions()` overrides this option. */
  readonly maxStalenessMs?: number;
  /**
   * The database that the application was written for. Repositories, find operators and query builders then give the
   * result of that database, or fail. By default, they behave as on SQLite. Generate a migration after a change.
   */
  readonly portedFrom?: PortedFrom;
  /**
   * The fragments that may run although their result can differ from that of the database in `portedFrom`. The error
   * `RESULT_MAY_DIFFER` has the text to add. Default: none.
   */
  readonly allowDifferences?: readonly string[];
}

type Options = Omit<DqliteDataSourceOptions, 'engine'>;

/** Options that the engine determines, or that belong to TypeORM's other drivers. */
const CONNECTION_OPTIONS = ['type', 'database', 'driver', 'poolSize', 'extra', 'replication'];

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

/** The options that have an effect. The type makes the compiler report a new option of TypeORM. */
const EFFECTIVE: Readonly<Record<keyof Options, true>> = {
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

/**
 * @returns the value rules that the options choose
 * @throws DqliteError `MISUSE` for an invalid option
 */
export function parseOptions(options: Options): ValueRules {
  const unsupported = CONNECTION_OPTIONS.find((name) => Object.hasOwn(options, name));
  if (unsupported !== undefined) {
    const reason =
      'the engine determines the database and how to connect to it; remove this option';
    throw misuse(unsupported, reason);
  }
  checkReadOptions(options);
  const rules = chooseRules(options.portedFrom);
  const { allowDifferences = [] } = options;
  if (!Array.isArray(allowDifferences) || allowDifferences.some((it) => typeof it !== 'string')) {
    const reason = 'it must be an array of the fragments that RESULT_MAY_DIFFER errors have named';
    throw misuse('allowDifferences', reason);
  }
  checkIgnoredOptions(options);
  return rules;
}

function misuse(option: string, reason: string): DqliteError {
  return new DqliteError('MISUSE', {
    what: `The option '${option}' of a DqliteDataSource`,
    reason,
  });
}

/** @throws DqliteError `MISUSE` for an option that would protect data. The others cause a warning. */
function checkIgnoredOptions(options: Options): void {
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
