/** Fills a node's database, and measures its files. */
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { DqliteClient } from '../../src/client/index.js';
import { segmentsOf, snapshotsOf } from '../../src/native/raft-files.js';
import { numbers, type TestNode } from './nodes.fixture.js';

export const MIB = 2 ** 20;
export const WAIT = { timeout: 60_000 };
export const CREATE = 'CREATE TABLE t (id INTEGER PRIMARY KEY, body)';

export const valueOf = async (client: DqliteClient, sql: string) =>
  (await client.query(sql)).rows[0]?.[0];

/** Inserts about one MiB of incompressible rows per transaction. */
export async function fill(
  client: DqliteClient,
  mebibytes: number,
  rowBytes = 1_000,
): Promise<void> {
  const rows = numbers(Math.floor(MIB / rowBytes));
  for (let i = 0; i < mebibytes; i += 1) {
    await client.exec(`${rows} INSERT INTO t (body) SELECT randomblob(${rowBytes}) FROM n`);
  }
}

export const snapshotIndexes = ({ directory }: TestNode): number[] =>
  snapshotsOf(readdirSync(directory)).map(({ index }) => Number(index));

/** The size of the snapshots and the closed segments. Open segments have a fixed size. */
export function storedBytes({ directory }: TestNode): number {
  const names = readdirSync(directory);
  const files = [
    ...snapshotsOf(names),
    ...segmentsOf(names).filter(({ kind }) => kind === 'closed'),
  ];
  return files.reduce((sum, { name }) => sum + statSync(join(directory, name)).size, 0);
}
