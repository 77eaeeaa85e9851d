/** The releases that have golden files, and the checks of their data. */
import { createHash } from 'node:crypto';
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect } from 'vitest';
import { z } from 'zod';
import type { Daemon } from '../support/daemon.js';
import { eventually } from '../support/eventually.js';

export const TIMEOUT_MS = 60_000;

export const versions = (await readdir(import.meta.dirname, { withFileTypes: true }))
  .filter((entry) => entry.isDirectory() && /^\d/.test(entry.name))
  .map(({ name }) => name);
/** These releases had neither the services nor the management server. */
const WITHOUT_SERVICES = ['0.1.0', '0.1.0-5f95f7c'];
export const withServices = versions.filter((version) => !WITHOUT_SERVICES.includes(version));
export const argsFor = (version: string) => (withServices.includes(version) ? ['--services'] : []);

export const ENGINES = ['dqlite', 'sqlite'] as const;
export type Engine = (typeof ENGINES)[number];

/** Rows by query. */
const results = z.record(z.string(), z.unknown());
const recorded = z.record(
  z.enum(ENGINES),
  z.object({ application: results, cluster: results, apiToken: z.string().optional() }),
);
const sqlBatch = z.object({ Results: z.tuple([z.object({ rows: z.unknown() })]) });

/** The query results that the release recorded for its own data. The first release recorded none. */
export async function recordedBy(version: string, engine: Engine) {
  if (version === '0.1.0') return { application: {}, cluster: {} };
  const text = await readFile(join(import.meta.dirname, version, 'expected.json'), 'utf8');
  return recorded.parse(JSON.parse(text))[engine];
}

export async function expectResults(
  daemon: Daemon,
  expected: Record<string, unknown>,
): Promise<void> {
  const all = { ...expected, 'SELECT * FROM pragma_integrity_check': [['ok']] };
  for (const [query, rows] of Object.entries(all)) {
    const { error, metadata } = await daemon.request('POST', '/core/internal/sql', { query });
    expect(sqlBatch.safeParse(metadata).data?.Results[0].rows, `${query} ${error}`).toEqual(rows);
  }
}

/** The files have their content, and the jobs that were running or waiting complete once the queue is resumed. */
export async function expectServicesToContinue(daemon: Daemon): Promise<void> {
  const query = 'SELECT key, sha256 FROM cluster_files';
  const { metadata } = await daemon.request('POST', '/core/internal/sql', { query });
  const files = z.array(z.array(z.string())).parse(sqlBatch.parse(metadata).Results[0].rows);
  for (const [key, sha256] of files) {
    const { text } = await daemon.request('GET', `/1.0/documents/files/${key}`);
    expect(createHash('sha256').update(text).digest('hex'), key).toBe(sha256);
  }
  await daemon.control('queue', 'resume', 'count-words');
  await eventually('the unfinished jobs to complete', 2 * TIMEOUT_MS, async () => {
    expect((await daemon.request('GET', '/1.0/documents')).metadata).toMatchObject([
      { name: 'binary.txt', words: null },
      { name: 'long.txt', words: 35_000 },
      { name: 'running.txt', words: 2 },
      { name: 'waiting.txt', words: 3 },
    ]);
  });
}
