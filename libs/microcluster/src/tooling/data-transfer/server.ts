/** Connects to PostgreSQL or MySQL through TypeORM, which loads the application's own driver. */
import {
  DriverPackageNotInstalledError,
  type DataSource,
  type DataSourceOptions,
  type QueryRunner,
} from 'typeorm';
import { UnvalidatedDataSource } from '../../compat/typeorm/unvalidated-data-source.js';
import { errorMessage } from '../../errors/causes.js';
import { InvalidValueError } from '../../errors/invalid-value-error.js';
import type { ServerTable } from './catalog.js';

export type ServerType = 'postgres' | 'mysql';

const CONNECT_TIMEOUT_MS = 15_000;
/** Keepalive probes detect a lost server. A statement has no timeout, because its duration depends on the data. */
const KEEPALIVE_MS = 10_000;
export const LOCK_TIMEOUT_SECONDS = 30;

/** The data source has the entities and names of `application`, but none of its subscribers or loggers. */
export async function connect(
  type: ServerType,
  url: URL,
  application: DataSource,
): Promise<DataSource> {
  const { entities = [], entityPrefix = '' } = application.options;
  const { namingStrategy, metadataTableName } = application;
  const shared = { entities, entityPrefix, namingStrategy, metadataTableName };
  try {
    return await new UnvalidatedDataSource({ ...optionsOf(type, url), ...shared }).initialize();
  } catch (cause) {
    const driver = type === 'postgres' ? 'pg' : 'mysql2';
    // Use the first error of an AggregateError, which has no message. A host name with several addresses fails with one.
    const reason = errorMessage(cause instanceof AggregateError ? cause.errors[0] : cause);
    throw new InvalidValueError(
      cause instanceof DriverPackageNotInstalledError
        ? `The project has no driver for this database. Run "npm install --save-dev ${driver}".`
        : `Cannot connect to ${url.host}${url.pathname}: ${reason.replace(/\.$/, '')}. Check the URL, and pass the driver's options as its parameters.`,
      { cause },
    );
  }
}

/**
 * The offset of the times without a zone, as mysql2's option `timezone` sets it.
 *
 * @returns undefined for the zone of this process
 * @throws InvalidValueError if a parameter of the URL names a zone in any other way, which the drivers would ignore
 */
export function timeOffsetOf(type: ServerType, { searchParams }: URL): string | undefined {
  let offset: string | undefined;
  for (const [name, value] of searchParams) {
    if (!/time_?zone|^tz$|utc/i.test(name)) continue;
    // Restore a plus sign, which means a space in a URL.
    const zone = value.replace(/^ /, '+').replace(/^Z$/, '+00:00');
    if (
      type !== 'mysql' ||
      name !== 'timezone' ||
      !/^(?:local|[+-](?:0\d|1[0-4]):[0-5]\d)$/.test(zone)
    ) {
      const other =
        type === 'mysql' ? ', or pass timezone=Z or an offset such as timezone=-05:00' : '';
      throw new InvalidValueError(
        `The URL's parameter ${name}=${value} has no effect. Set the variable TZ as for the application${other}.`,
      );
    }
    offset = zone === 'local' ? undefined : zone;
  }
  return offset;
}

function optionsOf(type: ServerType, url: URL): DataSourceOptions {
  if (type === 'mysql') {
    return {
      type,
      connectTimeout: CONNECT_TIMEOUT_MS,
      // Give the driver the whole URL, because TypeORM's own parser ignores parameters such as `ssl`.
      extra: {
        uri: url.href,
        charset: 'utf8mb4',
        keepAliveInitialDelay: KEEPALIVE_MS,
        password: url.password === '' ? process.env['MYSQL_PWD'] : undefined,
      },
    };
  }
  const schema = url.searchParams.get('schema');
  return {
    type,
    ...(schema && { schema }),
    connectTimeoutMS: CONNECT_TIMEOUT_MS,
    applicationName: 'microcluster data',
    installExtensions: false,
    // Selects gen_random_uuid(), which needs no extension since PostgreSQL 13.
    uuidExtension: 'pgcrypto',
    extra: {
      connectionString: url.href,
      keepAlive: true,
      keepAliveInitialDelayMillis: KEEPALIVE_MS,
    },
  };
}

export async function countServerRows(server: QueryRunner, { path }: ServerTable): Promise<number> {
  const [{ n }]: [{ n: unknown }] = await server.query(`SELECT count(*) AS n FROM ${path}`);
  return Number(n);
}
