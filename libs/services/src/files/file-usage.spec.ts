import { MicroclusterModule } from '@microcluster/nest';
import * as fc from 'fast-check';
import { expect, it, vi } from 'vitest';
import { ServiceDatabase } from '../common/service-database.js';
import { startMember } from '../services.fixture.js';
import { createFiles } from './file-table.js';
import { ClusterFilesModule, FileStore } from './index.js';

const start = () => startMember({ imports: [ClusterFilesModule.forRoot()] });

/** The statements of version 0.1, which does not know the totals. */
async function putAsOlderRelease({ sql }, key, size) {
  await sql('DELETE FROM cluster_files WHERE key = ?', [key]);
  await sql(
    `INSERT INTO cluster_files (key, size, content_type, sha256, updated_at) VALUES (?, ?, 'a/b', '', 0)`,
    [key, size],
  );
}

it('counts the files that an older release writes before and after the migration', async () => {
  const older = await startMember({
    imports: [MicroclusterModule.forFeature({ name: 'files', migrations: [createFiles] })],
  });
  await putAsOlderRelease(older, 'a', 7);
  const member = await start();
  const files = member.get(FileStore);
  await member.admin().restore(await older.backUp());
  expect(await files.usage()).toEqual({ files: 1, bytes: 7 });
  const write = fc.constantFrom(
    (key, size) => putAsOlderRelease(member, key, size),
    (key, size) => files.put(key, Buffer.alloc(size)),
    (key) => files.delete(key),
  );
  await fc.assert(
    fc.property(write, fc.constantFrom(...'abc'), fc.nat(99), async (run, key, size) => {
      await run(key, size);
      expect([await files.usage()]).toEqual(
        await member.sql('SELECT count(*) AS files, total(size) AS bytes FROM cluster_files'),
      );
    }),
  );
});

it('scans no table in any operation', async () => {
  const { get, sql } = await start();
  const files = get(FileStore);
  const spies = ['query', 'execute'].map((method) => vi.spyOn(get(ServiceDatabase), method));
  await files.put('a', 'content');
  await files.get('a');
  await files.list();
  await files.delete('a');
  for (const [statement, parameters] of spies.flatMap((spy) => spy.mock.calls)) {
    const plan = await sql(`EXPLAIN QUERY PLAN ${statement}`, parameters);
    expect(JSON.stringify(plan), statement).not.toContain('SCAN cluster_');
  }
});
