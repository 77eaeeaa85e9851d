/** Checks statements with `*` on a connection whose cached schema is outdated, and counts their requests. */
import { expect } from 'vitest';
import { dialTcp } from '../../transport/dial.js';
import type { Dial } from '../../values.js';
import { HEADER_BYTES, REQUEST_TYPE, WORD } from '../../wire/constants.js';
import type { DqliteClient } from '../client.js';
import type { QueryResult } from './exchanges.js';

const SQL_REQUESTS = new Set<number>(
  (['prepare', 'exec', 'query', 'exec-sql', 'query-sql'] as const).map((it) => REQUEST_TYPE[it]),
);

export interface RequestCounter {
  readonly dial: Dial;
  /** The number of SQL requests that are sent while `work` runs. */
  during(work: () => Promise<unknown>): Promise<number>;
}

export function requestCounter(): RequestCounter {
  let count = 0;
  return {
    dial: async (address, signal) => {
      const stream = await dialTcp(address, signal);
      const write = stream.write.bind(stream);
      // Each write has the handshake, which is no longer than a header, or whole requests.
      stream.write = (frames: Buffer) => {
        let at = 0;
        while (at + HEADER_BYTES < frames.length) {
          if (SQL_REQUESTS.has(frames.readUInt8(at + 4))) count++;
          at += HEADER_BYTES + frames.readUInt32LE(at) * WORD;
        }
        return write(frames);
      };
      return stream;
    },
    during: async (work) => {
      const before = count;
      await work();
      return count - before;
    },
  };
}

export const STAR = 'SELECT * FROM item';

type Read = (client: DqliteClient) => Promise<QueryResult>;

/** Each way in which the client sends a statement that returns the rows of `item`. */
export const READS = {
  'a query': (client) => client.query(STAR),
  'a sorted page': (client) => client.query(`${STAR} WHERE id > 0 ORDER BY id LIMIT 5 OFFSET 0`),
  'a view': (client) => client.query('SELECT * FROM every_item'),
  'a stream': async (client) => {
    const streamed = [];
    for await (const each of client.stream(STAR)) streamed.push(each);
    return { columns: streamed[0]?.columns ?? [], rows: streamed.map(({ row }) => row) };
  },
  'a transaction': (client) => client.transaction((lease) => lease.query(STAR)),
  'a batch': async (client) => {
    const statement = { sql: STAR, parameters: [] };
    const [first] = await client.batch([statement, statement]);
    return first ?? { columns: [], rows: [] };
  },
  RETURNING: (client) => client.query('UPDATE item SET id = 1 RETURNING *'),
} satisfies Record<string, Read>;

/** Creates `item` with one row and the column `id`, or resets it. */
export async function createItem(client: DqliteClient): Promise<void> {
  await client.exec('DROP TABLE IF EXISTS item');
  await client.exec('CREATE TABLE item AS SELECT 1 AS id');
  await client.exec(`CREATE VIEW IF NOT EXISTS every_item AS ${STAR}`);
}

/** `other` changes the columns after `reader`, which must have one connection, has prepared what it can. */
export async function expectCurrentColumns(
  reader: DqliteClient,
  other: DqliteClient,
  read: Read,
): Promise<void> {
  await createItem(other);
  for (let run = 0; run < 3; run++) await read(reader);
  for (const [change, columns, row] of [
    ["ADD a DEFAULT 'a'", ['id', 'a'], [1, 'a']],
    ["ADD b DEFAULT 'b'", ['id', 'a', 'b'], [1, 'a', 'b']],
    ['DROP a', ['id', 'b'], [1, 'b']],
    ['RENAME b TO c', ['id', 'c'], [1, 'b']],
  ] as const) {
    await other.exec(`ALTER TABLE item ${change}`);
    expect(await read(reader), change).toMatchObject({ columns, rows: [row] });
  }
}
