import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { DqliteError, SqliteEngine } from '@microcluster/dqlite';
import { expect, it, onTestFinished, vi } from 'vitest';
import { silentLogger } from '../../settings/settings.fixture.js';
import { executorOn } from '../sql/any-connection.js';
import { CompactionTable } from '../tables/compaction-table.js';
import { announceCompaction } from './spare-refresh.js';

it('announces a compaction when the leader has room for that write again', async ({ signal }) => {
  const directory = await mkdtemp(path.join(tmpdir(), 'compaction-'));
  const sql = new SqliteEngine({ file: path.join(directory, 'db') });
  onTestFinished(() => sql.close().then(() => rm(directory, { recursive: true })));
  await sql.open();
  vi.spyOn(sql, 'run').mockRejectedValueOnce(new DqliteError('DISK_FULL', { address: 'c1' }));

  await announceCompaction({ sql, logger: silentLogger }, 7, signal);

  expect(await new CompactionTable(executorOn(sql, {})).read()).toBe(7);
});
