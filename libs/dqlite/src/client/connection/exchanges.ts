/** The ways to receive responses: a single message, a complete result, a result part by part, or those of a pipeline. */
import { performance } from 'node:perf_hooks';
import { DqliteError } from '../../errors/index.js';
import type { SqlValue } from '../../values.js';
import { encodeRequest, MalformedMessage, type Response, type RowsPart } from '../../wire/index.js';
import type { Deadline } from '../deadline.js';
import type { Channel, Exchange } from './channel.js';
import { failureError, type Effect } from './server-failure.js';

/** A complete query result. */
export interface QueryResult {
  readonly columns: readonly string[];
  readonly rows: SqlValue[][];
}

type ResponseOf<T extends Response['type']> = Extract<Response, { type: T }>;

const EMPTY_RESULT: QueryResult = { columns: [], rows: [] };

/** Callbacks for a response. Exactly one is called, once, as soon as the channel is free for the next request. */
export interface Receiver<T> {
  readonly done: (result: T) => void;
  readonly failed: (error: unknown) => void;
}

export function encodeCommand(sql: string): Buffer {
  return encodeRequest({ type: 'exec-sql', sql, parameters: [] });
}

/** Sends `frame` and resolves with its response. Rejects if the server reports a failure. */
export function requestOne<T extends Response['type']>(
  channel: Channel,
  expected: T,
  frame: Buffer,
  effect: Effect,
  deadline: Deadline,
): Promise<ResponseOf<T>> {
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
  receiver: Receiver<ResponseOf<T>>,
): void {
  let result: ResponseOf<T>;
  const receive = (response: Response): boolean => {
    result = expectType(response, expected);
    return true;
  };
  submit(channel, frame, effect, deadline, receive, () => receiver.done(result), receiver.failed);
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
  const receive = (response: Response): boolean => {
    const { columns, rows, done } = checkPart(expectType(response, 'rows'));
    if (collected === EMPTY_RESULT) collected = { columns, rows };
    else for (const row of rows) collected.rows.push(row);
    return done;
  };
  const finished = (): void => receiver.done(collected);
  submit(channel, frame, effect, deadline, receive, finished, receiver.failed);
}

/** Sends a query whose parts go to `sink` as they arrive. */
export function requestParts(
  channel: Channel,
  frame: Buffer,
  effect: Effect,
  deadline: Deadline,
  sink: { part(part: RowsPart): void; fail(error: DqliteError): void },
): Exchange {
  const receive = (response: Response): boolean => {
    const part = checkPart(expectType(response, 'rows'));
    sink.part(part);
    return part.done;
  };
  const failed = (error: DqliteError): void => sink.fail(error);
  return submit(channel, frame, effect, deadline, receive, () => undefined, failed);
}

/** Sends one request. `receive` gets its responses unless the server reports a failure, which goes to `failed`. */
function submit(
  channel: Channel,
  frame: Buffer,
  effect: Effect,
  deadline: Deadline,
  receive: Exchange['receive'],
  finished: Exchange['finished'],
  failed: Exchange['fail'],
): Exchange {
  let failure: DqliteError | undefined;
  const exchange: Exchange = {
    frame,
    effect,
    deadline,
    receive: (response) => {
      if (response.type !== 'failure') return receive(response);
      const { error, broken } = failureError(response, channel.address, effect);
      failure = error;
      if (broken) channel.destroy(new Error(`the node responded with '${response.message}'`));
      return true;
    },
    finished: () => (failure === undefined ? finished() : failed(failure)),
    fail: (error) => failed(failure ?? error),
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
function checkPart(part: RowsPart): RowsPart {
  if (!part.done && part.rows.length === 0) throw new DqliteError('COLUMN_HEADER_TOO_LARGE', {});
  return part;
}

function expectType<T extends Response['type']>(response: Response, type: T): ResponseOf<T> {
  if (response.type === type) return response as ResponseOf<T>;
  throw new MalformedMessage(`expected a '${type}' response but received '${response.type}'`);
}
