/** Bounds the memory that the results of operators' statements take on a member. */
import { untilAbort } from '@microcluster/dqlite/until-abort';
import { ConcurrencyLimiter } from '../../async/concurrency-limiter.js';
import { badRequest } from '../../errors/microcluster-error.js';
import { BULK_STATEMENT_TIMEOUT_MS } from './bulk-transaction.js';

const MIB = 2 ** 20;
/** The database process and the daemon each copy a row several times. */
const ROW_SHARE = 1 / 128;
/** Twice this size, as in hexadecimal, must fit into one message of the wire protocol. */
const MAX_ROW_BYTES = 64 * MIB;
/** A streamed result buffers up to 32 MiB, in addition to the copies of its current row. */
const MEMORY_PER_READER = 512 * MIB;
const MAX_READERS = 8;
/** The database copies an oversized row before it rejects it, which takes less time than this. */
const SLOW_QUERY_MS = 1000;

export class ResultLimits {
  /** The largest row of a streamed result, and the largest result that is not streamed. */
  readonly maxBytes: number;
  private readonly starts: ConcurrencyLimiter;
  private readonly readers: ConcurrencyLimiter;
  /** Negative while readers wait. */
  private freeTurns: number;

  /** @param memory the memory of the member's machine or container, in bytes */
  constructor(memory: number) {
    this.maxBytes = Math.min(Math.ceil((memory * ROW_SHARE) / MIB) * MIB, MAX_ROW_BYTES);
    const concurrency = Math.min(Math.ceil(memory / MEMORY_PER_READER), MAX_READERS);
    this.starts = new ConcurrencyLimiter({ concurrency, slowMs: SLOW_QUERY_MS });
    this.readers = new ConcurrencyLimiter({ concurrency, slowMs: BULK_STATEMENT_TIMEOUT_MS });
    this.freeTurns = concurrency;
  }

  /** Runs `query` when the earlier queries have ended, or have turned out to be slow. */
  paced<T>(signal: AbortSignal, query: () => Promise<T>): Promise<T> {
    return runLimited(this.starts, signal, query);
  }

  /** Whether {@link inTurn} would wait. */
  get isBusy(): boolean {
    return this.freeTurns <= 0;
  }

  /** Runs `read` when few enough other results are being read. The caller must neither hold nor need the write lock. */
  inTurn<T>(signal: AbortSignal, read: () => Promise<T>): Promise<T> {
    this.freeTurns -= 1;
    return runLimited(this.readers, signal, read).finally(() => (this.freeTurns += 1));
  }

  /** @param subject the start of the message, such as `a row is` */
  tooLarge(subject: string, advice: string): Error {
    const limit = `${this.maxBytes / MIB} MiB`;
    return badRequest(
      `${subject} larger than ${limit}, the limit for this member's memory; ${advice}`,
    );
  }
}

/** Like `limiter.run(work)`, but an abort ends the wait. */
async function runLimited<T>(
  limiter: ConcurrencyLimiter,
  signal: AbortSignal,
  work: () => Promise<T>,
): Promise<T> {
  const turn = Promise.withResolvers<void>();
  const done = Promise.withResolvers<void>();
  void limiter.run(() => {
    turn.resolve();
    return done.promise;
  });
  try {
    await untilAbort(turn.promise, signal);
    // After an abort, the first call to the database reports it.
    return await work();
  } finally {
    done.resolve();
  }
}

/** An SQL expression for the bytes in the values of a row. @param columns quoted names or expressions */
export function rowBytesSql(columns: readonly string[]): string {
  const [only = 'NULL'] = columns;
  // SQLite finds the length of a blob without loading it. The length of a text would count characters up to a NUL.
  if (columns.length < 2) {
    return `CASE typeof(${only}) WHEN 'text' THEN length(CAST(${only} AS BLOB)) WHEN 'blob' THEN length(${only}) ELSE 0 END`;
  }
  // Add as a balanced tree, because SQLite limits the depth of an expression.
  const middle = columns.length >> 1;
  return `(${rowBytesSql(columns.slice(0, middle))} + ${rowBytesSql(columns.slice(middle))})`;
}
