/** The ways to receive responses: a single message, a complete result, a result part by part, or those of a pipeline. */
import { performance } from 'node:perf_hooks';
import { DqliteError } from '../../errors/index.js';
import type { SqlValue } from '../../values.js';
import { MalformedMessage, type Response, type RowsPart } from '../../wire/index.js';
import type { Deadline } from '../deadline.js';
import type { Channel, Exchange } from './channel.js';
import { failureError, type Effect } from './server-failure.js';

/** A complete query result. */
export interface QueryResult {
  readonly columns: readonly string[];
  readonly rows: SqlValue[][];
}

const EMPTY_RESULT: QueryResult = { columns: [], rows: [] };

/** Callbacks for a response. Exactly one is called, once, as soon as the channel is free for the next request. */
export interface Receiver<T> {
  readonly done: (result: T) => void;
  readonly failed: (error: unknown) => void;
}

/** Sends `frame` and resolves with its response. Rejects if the server reports a failure. */
export function requestOne<T extends Response['type']>(
  channel: Channel,
  expected: T,
  frame: Buffer,
  effect: Effect,
  deadline: Deadline,
): Promise<Extract<Response, { type: T }>> {
  return new Promise((resolve, reject) => {
    sendForOne(channel, expected, frame, effect, deadline, { done: resolve, failed: reject });
  });
}

/** Sends a query and resolves with all of its rows. */
export function requestRows(
  channel: Channel,
  frame: Buffer,
  effect: Effect,
  deadline: Deadline,
): Promise<QueryResult> {
  return new Promise((resolve, reject) => {
    sendForRows(channel, frame, effect, deadline, { done: resolve, failed: reject });
  });
}

/** Like {@link requestOne}, but calls `receiver` synchronously when the response arrives. */
export function sendForOne<T extends Response['type']>(
  channel: Channel,
  expected: T,
  frame: Buffer,
  effect: Effect,
  deadline: Deadline,
  receiver: Receiver<Extract<Response, { type: T }>>,
): void {
  let result: Extract<Response, { type: T }> | undefined;
  let failure: DqliteError | undefined;
  channel.submit({
    frame,
    effect,
    deadline,
    receive: (response) => {
      if (isType(response, expected)) result = response;
      else if (response.type !== 'failure') throw unexpected(response, expected);
      else {
        rejectWith(channel, response, effect, (error) => {
          failure = error;
        });
      }
      return true;
    },
    finished: () => {
      if (result !== undefined) receiver.done(result);
      else if (failure !== undefined) receiver.failed(failure);
    },
    fail: (error) => receiver.failed(failure ?? error),
  });
}

/** Like {@link requestRows}, but calls `receiver` synchronously when the last part arrives. */
export function sendForRows(
  channel: Channel,
  frame: Buffer,
  effect: Effect,
  deadline: Deadline,
  receiver: Receiver<QueryResult>,
): void {
  let collected: QueryResult = EMPTY_RESULT;
  let failure: DqliteError | undefined;
  channel.submit({
    frame,
    effect,
    deadline,
    receive: (response) => {
      if (response.type === 'rows') {
        checkPart(response);
        if (collected === EMPTY_RESULT)
          collected = { columns: response.columns, rows: response.rows };
        else for (const row of response.rows) collected.rows.push(row);
        return response.done;
      }
      if (response.type !== 'failure') throw unexpected(response, 'rows');
      rejectWith(channel, response, effect, (error) => {
        failure = error;
      });
      return true;
    },
    finished: () => {
      if (failure === undefined) receiver.done(collected);
      else receiver.failed(failure);
    },
    fail: (error) => receiver.failed(failure ?? error),
  });
}

/** Sends a query whose parts go to `sink` as they arrive. */
export function requestParts(
  channel: Channel,
  frame: Buffer,
  effect: Effect,
  deadline: Deadline,
  sink: { part(part: RowsPart): void; fail(error: DqliteError): void },
): Exchange {
  const exchange: Exchange = {
    frame,
    effect,
    deadline,
    finished: () => undefined,
    fail: (error) => sink.fail(error),
    receive: (response) => {
      if (response.type === 'rows') {
        checkPart(response);
        sink.part(response);
        return response.done;
      }
      if (response.type !== 'failure') throw unexpected(response, 'rows');
      rejectWith(channel, response, effect, (error) => sink.fail(error));
      return true;
    },
  };
  channel.submit(exchange);
  return exchange;
}

/** The response to one of several requests. The parts of a result are merged. */
export interface Reply {
  readonly response: Response;
  /** Milliseconds since the previous reply. */
  readonly ms: number;
}

/** Sends one or more frames at once, and resolves with their responses, including the failures. */
export function requestAll(
  channel: Channel,
  frames: readonly Buffer[],
  effect: Effect,
  deadline: Deadline,
): Promise<readonly Reply[]> {
  const replies: Reply[] = [];
  let rows: SqlValue[][] = [];
  let lastAt = performance.now();
  const receive = (part: Response): boolean => {
    if (part.type === 'rows') {
      checkPart(part);
      for (const row of part.rows) rows.push(row);
      if (!part.done) return false;
    }
    const now = performance.now();
    replies.push({ response: part.type === 'rows' ? { ...part, rows } : part, ms: now - lastAt });
    rows = [];
    lastAt = now;
    return replies.length === frames.length;
  };
  return new Promise((resolve, fail) => {
    const frame = Buffer.concat(frames);
    channel.submit({ frame, effect, deadline, receive, finished: () => resolve(replies), fail });
  });
}

/** If the column names fill a page, the server sends empty parts forever (dqlite-protocol.md, rule 12). */
function checkPart(part: RowsPart): void {
  if (!part.done && part.rows.length === 0) throw new DqliteError('COLUMN_HEADER_TOO_LARGE', {});
}

function rejectWith(
  channel: Channel,
  failure: Extract<Response, { type: 'failure' }>,
  effect: Effect,
  reject: (error: DqliteError) => void,
): void {
  const { error, broken } = failureError(failure, channel.address, effect);
  reject(error);
  if (broken) channel.destroy(new Error(`the node responded with '${failure.message}'`));
}

function isType<T extends Response['type']>(
  response: Response,
  type: T,
): response is Extract<Response, { type: T }> {
  return response.type === type;
}

function unexpected(response: Response, expected: string): MalformedMessage {
  return new MalformedMessage(`expected a '${expected}' response but received '${response.type}'`);
}
