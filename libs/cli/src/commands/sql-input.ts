/** The standard input of `microctl sql -`, which is either sent in one request or streamed. */
import { buffer } from 'node:stream/consumers';
import { decodeWithoutLoss } from '@microcluster/nest/operator-input';
import type { Settings } from '../settings.js';

/** The largest request body that the SQL endpoint accepts. */
const MAX_REQUEST_BYTES = 4 * 1024 * 1024;
/** More statements than this may exceed the SQL endpoint's timeout of 30 s. */
const MAX_REQUEST_STATEMENTS = 5000;
const MAY_PRINT_ROWS = /(?:^|;)[ \t]*(?:SELECT|WITH)\b|\bRETURNING\b/im;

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
      if (fits && !isLongLoad(query)) return query;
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

/** An estimate is enough, because it only chooses between two ways to run the same statements. */
function isLongLoad(script: string): boolean {
  const statements = script.match(/;\r?\n/g)?.length ?? 0;
  return statements > MAX_REQUEST_STATEMENTS && !MAY_PRINT_ROWS.test(script);
}

function decode(chunks: readonly Uint8Array[]): string {
  return decodeWithoutLoss(Buffer.concat(chunks), 'The standard input');
}
