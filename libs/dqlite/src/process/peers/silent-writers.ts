/**
 * Disconnects a client of another member that holds the write lock and has gone silent, blocking all other writers.
 *
 * The client may be frozen or a Go member, so this needs no cooperation from it. It only inspects the requests and
 * responses that pass through (dqlite-protocol.md, "Requests").
 */
import type { Duplex } from 'node:stream';
import { splitStatements } from '../../sql/split-statements.js';
import { isWord } from '../../sql/sql-tokens.js';
import { statementEffect } from '../../sql/statement-effect.js';
import { clearTimeout, setImmediate, setTimeout } from '../../timers.js';
import {
  BEGIN_FLAG,
  HEADER_BYTES,
  REQUEST_TYPE,
  RESPONSE_TYPE,
  ROWS_MORE_HALF,
  WORD,
} from '../../wire/constants.js';
import { CONNECT_REQUEST } from './connection-kind.js';
import { MessageScanner } from './message-scanner.js';

/**
 * The idle timeout of an application's write transaction. A lower value disconnects applications that do other work
 * between two statements. A higher one blocks all writes for longer.
 */
export const SILENT_WRITER_MS = 40_000;
/** The idle timeout of a transaction that was declared brief, which means that it never waits for application code. */
export const SILENT_BRIEF_WRITER_MS = 3_000;

/** The SQL follows the database ID. */
const SQL_OFFSET = HEADER_BYTES + WORD;
/** Enough of a request to determine its effect on the transaction. */
const HEAD_BYTES = SQL_OFFSET + 5 * WORD;
/** In a result, the flags of a BEGIN are the upper half of the second word. */
const FLAGS_OFFSET = HEADER_BYTES + WORD + WORD / 2;

type Transaction = 'none' | 'reading' | 'writing' | 'brief';

const IDLE_TIMEOUTS: Partial<Record<Transaction, number>> = {
  writing: SILENT_WRITER_MS,
  brief: SILENT_BRIEF_WRITER_MS,
};

export interface ClientState {
  /** Whether every complete request has its complete response. */
  readonly isAnswered: () => boolean;
  readonly holdsLock: () => boolean;
}

/**
 * Monitors `client`, which is piped to `local`, until the connection closes. Consumes nothing.
 *
 * @param onWriting called with each request and response while the client holds the write lock
 */
export function disconnectWhenIdle(
  client: Duplex,
  local: Duplex,
  onWriting: () => void,
): ClientState {
  let transaction: Transaction = 'none';
  /** The beginnings of the requests that have no complete response yet. A group commit sends many at once. */
  const outstanding: Buffer[] = [];
  let timer: NodeJS.Timeout | undefined;
  let activity = 0;
  /** The client has got the write lock after a wait, during which it may have frozen. Any request confirms it. */
  let needsConfirmation = false;

  const idleTimeoutMs = (): number | undefined =>
    needsConfirmation ? SILENT_BRIEF_WRITER_MS : IDLE_TIMEOUTS[transaction];
  const restartTimer = (): void => {
    activity += 1;
    clearTimeout(timer);
    const timeoutMs = idleTimeoutMs();
    if (timeoutMs === undefined) return;
    timer = setTimeout(onTimeout, timeoutMs);
    onWriting();
  };
  const onTimeout = (): void => {
    const seen = activity;
    // Check after the pending I/O, because a request may be waiting in the socket if this process was paused.
    setImmediate(() => {
      if (activity !== seen || local.destroyed) return;
      // The node is paused when the client does not read its response.
      const isNodeWorking = outstanding.length > 0 && !local.isPaused();
      if (isNodeWorking) restartTimer();
      else local.destroy();
    });
  };
  const requests = new MessageScanner({ skip: WORD, headBytes: HEAD_BYTES }, (head) => {
    needsConfirmation = false;
    if (head[4] !== CONNECT_REQUEST) return void outstanding.push(head);
    client.off('data', onRequest);
    local.off('data', onResponse);
  });
  const responses = new MessageScanner(
    { skip: 0, headBytes: FLAGS_OFFSET + 1 },
    (head, lastByte) => {
      if (head[4] === RESPONSE_TYPE.rows && lastByte === (ROWS_MORE_HALF & 0xff)) return;
      const request = outstanding.shift();
      needsConfirmation =
        head[4] === RESPONSE_TYPE.result && ((head[FLAGS_OFFSET] ?? 0) & BEGIN_FLAG.waited) !== 0;
      if (request !== undefined && head[4] !== RESPONSE_TYPE.failure) {
        transaction = after(transaction, request);
      }
    },
  );
  const onRequest = (chunk: Buffer): void => {
    requests.read(chunk);
    restartTimer();
  };
  const onResponse = (chunk: Buffer): void => {
    responses.read(chunk);
    restartTimer();
  };
  client.on('data', onRequest);
  local.on('data', onResponse).once('close', () => {
    client.off('data', onRequest);
    clearTimeout(timer);
  });
  return {
    isAnswered: () => outstanding.length === 0,
    holdsLock: () => !local.destroyed && idleTimeoutMs() !== undefined,
  };
}

/** The state of the transaction after a request has succeeded. `head` may end in the middle of the SQL. */
function after(transaction: Transaction, head: Buffer): Transaction {
  const type = head.readUInt8(4);
  const afterWrite = transaction === 'reading' ? 'writing' : transaction;
  if (type === REQUEST_TYPE.exec) return afterWrite;
  const isQuery = type === REQUEST_TYPE['query-sql'] && transaction === 'reading';
  if (!isQuery && type !== REQUEST_TYPE['exec-sql']) return transaction;
  const [sql = ''] = head.toString('latin1', SQL_OFFSET).split('\0', 1);
  const [statement = { sql, tokens: [] }] = splitStatements(sql);
  const { kind, action, writes } = statementEffect(statement);
  // Clients send reads as queries and writes as execs, so the type decides if the SQL does not.
  if (isQuery) return writes && action !== undefined ? afterWrite : transaction;
  if (kind === 'commit' || kind === 'rollback') return 'none';
  // A write may follow a read in the same exec.
  if (kind !== 'begin') return writes || kind === 'read' ? afterWrite : transaction;
  // A group commit begins a new transaction if an error has rolled back its first. The new one is brief too.
  if (transaction === 'brief' || isWord(statement.tokens.at(-1), 'BRIEF')) return 'brief';
  return writes ? 'writing' : 'reading';
}
