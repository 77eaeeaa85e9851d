/** The diagnostics channel on which an engine publishes each statement that it sends. */
import { channel } from 'node:diagnostics_channel';
import type { SqlParameter } from '../../values.js';

/** A message of the diagnostics channel `microcluster:query`. */
export interface QueryMessage {
  /** The SQL of the caller. That of a query builder has named parameters. */
  readonly writtenSql: string;
  /** The SQL that the database receives. */
  readonly sentSql: string;
  /** The values of the placeholders in `sentSql`. */
  readonly parameters: readonly SqlParameter[];
  /** The names of the steps that have changed the SQL, in order. They can change in any release. */
  readonly rewrites: readonly string[];
  /** Whether a find has reused the SQL of an earlier one. */
  readonly isCached: boolean;
}

/** The part of a message that the steps so far have determined. */
export interface QueryOrigin {
  readonly writtenSql: string;
  readonly rewrites: string[];
  isCached: boolean;
}

/** The origins of the statements of one call, in order, each with the `sql` of its classification. */
export type QueryOrigins = (readonly [sql: string, origin: QueryOrigin | undefined])[];

export const queryChannel = channel('microcluster:query');

/**
 * @param earlier is copied, because a statement can be sent several times
 * @returns undefined if the channel has no subscriber
 */
export function startOrigin(sql: string, earlier?: QueryOrigin): QueryOrigin | undefined {
  if (!queryChannel.hasSubscribers) return undefined;
  return { writtenSql: sql, isCached: false, ...earlier, rewrites: [...(earlier?.rewrites ?? [])] };
}
