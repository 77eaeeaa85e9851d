/** Encodes the request for a statement, with its SQL or with the id of its prepared statement. */
import { DqliteError } from '../../errors/index.js';
import type { SqlParameter } from '../../values.js';
import { encodeRequest } from '../../wire/index.js';
import type { Deadline } from '../deadline.js';
import { MAX_PARAMETERS } from '../../sql/numbered-parameters.js';
import type { Statement } from '../../sql/statement.js';
import type { Capabilities } from './capabilities.js';
import type { Channel } from './channel.js';
import { requestAll, requestOne, requestRows } from './exchanges.js';
import type { Effect } from './server-failure.js';
import type { StatementCache } from './statement-cache.js';

/** Reading any table makes a server reload the schema that it has cached for the connection. */
export const REFRESH_SCHEMA = encodeStatement('query', 'SELECT 1 FROM sqlite_master LIMIT 1', []);

/** A long sequence must not prepare more statements than the cache is likely to keep. */
const MAX_PREPARED_AT_ONCE = 32;

export class StatementFrames {
  constructor(
    private readonly channel: Channel,
    private readonly server: Capabilities,
    private readonly cache: StatementCache,
  ) {}

  /** Drops all prepared statements. */
  clearCache(): void {
    this.cache.clear();
  }

  /** Rejects a wrong number of parameters, because the server would silently bind NULL (dqlite-protocol.md, rule 6). */
  check(statement: Statement, parameters: readonly SqlParameter[]): void {
    if (this.accepts(statement, parameters)) return;
    const [given, expected] = [parameters.length, statement.parameterCount];
    if (given !== expected) throw new DqliteError('PARAMETER_COUNT', { given, expected });
    const { address } = this.channel;
    throw new DqliteError('TOO_MANY_PARAMETERS', { count: given, address, limit: MAX_PARAMETERS });
  }

  /**
   * Encodes a statement that needs no preliminary request. Otherwise returns undefined, and the caller must use {@link
   * check} and {@link build}.
   */
  ready(
    type: 'exec' | 'query',
    statement: Statement,
    parameters: readonly SqlParameter[],
  ): Buffer | undefined {
    const { sentSql: sql } = statement;
    if (!this.accepts(statement, parameters) || this.server.needsRefresh(statement))
      return undefined;
    if (!this.server.canPrepare(statement)) return encodeStatement(type, sql, parameters);
    const preparation = this.cache.next(sql);
    if (preparation === 'prepare' || this.cache.hasStale) return undefined;
    return encodeStatement(type, preparation === 'send-text' ? sql : preparation, parameters);
  }

  /** Whether {@link check} would pass. */
  accepts({ parameterCount }: Statement, { length }: readonly SqlParameter[]): boolean {
    return length === parameterCount && length <= MAX_PARAMETERS;
  }

  isPrepared({ sentSql }: Statement): boolean {
    return this.cache.has(sentSql);
  }

  /** Encodes a checked statement for a pipeline: by id if it is prepared, and otherwise as text. */
  encode({ sentSql: sql, useQuery }: Statement, parameters: readonly SqlParameter[]): Buffer {
    const id = this.cache.has(sql) ? this.cache.next(sql) : undefined;
    return encodeStatement(
      useQuery ? 'query' : 'exec',
      typeof id === 'number' ? id : sql,
      parameters,
    );
  }

  /** Counts the statements as used, and prepares those that recur, in at most one round trip. */
  async prepareAll(
    steps: readonly { readonly statement: Statement }[],
    effect: Effect,
    deadline: Deadline,
  ): Promise<void> {
    const recurring = new Set<string>();
    for (const { statement } of steps) {
      if (!this.server.canPrepare(statement)) continue;
      if (this.cache.next(statement.sentSql) === 'prepare') recurring.add(statement.sentSql);
    }
    const texts = [...recurring].slice(0, MAX_PREPARED_AT_ONCE);
    const frames = [
      ...texts.map((sql) => encodeRequest({ type: 'prepare', sql })),
      ...this.cache.takeStale().map((id) => encodeRequest({ type: 'finalize', statement: id })),
    ];
    if (frames.length === 0) return;
    const replies = await requestAll(this.channel, frames, effect, deadline);
    for (const [at, sql] of texts.entries()) {
      const response = replies[at]?.response;
      // Ignore a failed prepare. Executing the statement reports the error.
      if (response?.type === 'statement') this.cache.prepared(sql, response.id);
    }
  }

  /**
   * Encodes a statement. May first prepare it, or make the server refresh its schema.
   *
   * @param effect the effect of the statement
   */
  async build(
    type: 'exec' | 'query',
    statement: Statement,
    parameters: readonly SqlParameter[],
    effect: Effect,
    deadline: Deadline,
  ): Promise<Buffer> {
    const { sentSql: sql } = statement;
    // The preliminary requests commit nothing.
    const lost: Effect = effect === 'durable' ? 'none' : effect;
    if (type === 'query' && this.server.needsRefresh(statement))
      await requestRows(this.channel, REFRESH_SCHEMA, lost, deadline);
    if (!this.server.canPrepare(statement)) return encodeStatement(type, sql, parameters);
    const preparation = this.cache.next(sql);
    for (const id of this.cache.takeStale()) {
      const frame = encodeRequest({ type: 'finalize', statement: id });
      await requestOne(this.channel, 'empty', frame, lost, deadline);
    }
    if (preparation !== 'prepare')
      return encodeStatement(type, preparation === 'send-text' ? sql : preparation, parameters);
    const frame = encodeRequest({ type: 'prepare', sql });
    const { id } = await requestOne(this.channel, 'statement', frame, lost, deadline);
    this.cache.prepared(sql, id);
    return encodeStatement(type, id, parameters);
  }
}

/** @param statement the SQL, or the id of a prepared statement */
function encodeStatement(
  type: 'exec' | 'query',
  statement: string | number,
  parameters: readonly SqlParameter[],
): Buffer {
  return encodeRequest(
    typeof statement === 'string'
      ? { type: `${type}-sql`, sql: statement, parameters }
      : { type, statement, parameters },
  );
}
