/** Fills the database of real daemons, and measures their files. */
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import type { Daemon } from '../support/daemon.js';
import type { ParsedResponse } from '../../scripts/demo/requests.mjs';

export const MIB = 2 ** 20;
export const WAIT = { timeout: 120_000, interval: 100 };

export function sql(member: Daemon, query: string): Promise<ParsedResponse> {
  return member.request('POST', '/core/internal/sql', { query });
}

/** Creates the table `ballast`, with 1,024 incompressible rows for each MiB. */
export async function addBallast(member: Daemon, mebibytes: number): Promise<void> {
  const insert = `WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 1024)
    INSERT INTO ballast (body) SELECT randomblob(1000) FROM n;`;
  const create = 'CREATE TABLE ballast (id INTEGER PRIMARY KEY, body);';
  expect(await sql(member, create + insert.repeat(mebibytes))).toMatchObject({ status: 200 });
}

/** The size of the member's Raft files, without the preallocated segments. */
export function storedBytes({ stateDir }: Daemon): number {
  const directory = join(stateDir, 'database');
  return readdirSync(directory)
    .filter((name) => !name.startsWith('open-'))
    .map((name) => statSync(join(directory, name), { throwIfNoEntry: false })?.size ?? 0)
    .reduce((sum, size) => sum + size, 0);
}
