import { createHash } from 'node:crypto';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { RECOVERY_ARCHIVE, pendingArchiveStatus } from './pending-archive.js';

it('recognizes an archive by the digest that release 0.1.0 recorded', async () => {
  const state = await mkdtemp(path.join(tmpdir(), 'archive-'));
  onTestFinished(() => rm(state, { recursive: true }));
  await writeFile(path.join(state, RECOVERY_ARCHIVE), 'an archive');
  const digest = createHash('sha256').update('an archive').digest('hex');
  await writeFile(path.join(state, 'recovery_db.made-here'), digest);
  expect(await pendingArchiveStatus(state)).toBe('own');
  await writeFile(path.join(state, RECOVERY_ARCHIVE), 'that of another member');
  expect(await pendingArchiveStatus(state)).toBe('foreign');
});
