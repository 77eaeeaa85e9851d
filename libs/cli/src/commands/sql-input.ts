/** The standard input of `microctl sql -`, which is either sent in one request or streamed. */
import { buffer } from 'node:stream/consumers';
import { decodeWithoutLoss } from '@microcluster/nest/operator-input';
import type { Settings } from '../settings.js';

/** The largest request body that the SQL endpoint accepts. */
const MAX_REQUEST_BYTES = 4 * 1024 * 1024;
/** More statements than this may exceed the SQL endpoint's timeout of 30 s. */
const MAX_REQUEST_STATEMENTS = 5000;

/** Input that is too large for one request. Use it once: iterate over it, or read it as text. */
export interface LargeInput extends AsyncIterable<Uint8Array> {
  text(): Promise<string>;
}

/** Reads only as much of standard input as it needs to decide whether the input fits into one request. */
export async function readSqlInput({ terminal, signal }: Settings): Promise<string | LargeInput> {
  if (terminal.isInteractive || terminal.streamInput === undefined) {
    return terminal.readInput(signal);
  }
  const rest = terminal.streamInput(signal)[Symbol.asyncIterator]();
  const head: Uint8Array[] = [];
  for (let size = 0; size <= MAX_REQUEST_BYTES;) {
    const next = await rest.next();
    if (next.done === true) {
      const query = decode(head);
      const fits = Buffer.byteLength(JSON.stringify({ query })) <= MAX_REQUEST_BYTES;
      if (fits && !(await isLongLoad(query))) return query;
      break;
    }
    head.push(next.value);
    size += next.value.length;
  }
  async function* all(): AsyncGenerator<Uint8Array> {
    yield* head;
    yield* { [Symbol.asyncIterator]: () => rest };
  }
  return {
    [Symbol.asyncIterator]: all,
    text: async () => decode([await buffer(all())]),
  };
}

async function isLongLoad(script: string): Promise<boolean> {
  // Count the semicolons first, because the parser takes long to load.
  if (script.split(';').length <= MAX_REQUEST_STATEMENTS) return false;
  const { printsRows } = await import('@microcluster/nest/internal/sql');
  return !(await printsRows(script));
}

function decode(chunks: readonly Uint8Array[]): string {
  return decodeWithoutLoss(Buffer.concat(chunks), 'The standard input');
}
