import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { canMount, SmallDisk } from '../../../../dqlite/src/native/small-disk.fixture.js';
import type { ResultOutput } from '../../database/sql/json-parts.js';
import { spooledResponse } from './spooled-response.js';

const PART = 'é'.repeat(100_000);

let directory: string;
beforeEach(async () => void (directory = await mkdtemp(path.join(tmpdir(), 'spool-'))));
afterEach(() => rm(directory, { recursive: true }));

const respond = (produce: (output: ResultOutput) => Promise<void>) =>
  spooledResponse(
    { directory, minimumFreeBytes: 2 ** 20 },
    { type: 'text/plain', around: ['<', '>'] },
    new AbortController().signal,
    produce,
  );

const parts = (count: number) => async (output: ResultOutput) => {
  for (let at = 0; at < count; at += 1) await output.write(PART);
};

it('sends a large response from a file that has no name, without what was cleared', async () => {
  const { body, headers } = await respond(async (output) => {
    await parts(15)(output);
    await output.clear();
    await parts(20)(output);
  });

  expect(await readdir(directory)).toEqual([]);
  expect(headers['Content-Length']).toBe('4000002');
  expect((await text(body as Readable)) === `<${PART.repeat(20)}>`).toBe(true);
});

it.runIf(canMount)('refuses a response that would fill the disk, and frees its space', async () => {
  using _disk = new SmallDisk(directory, 16);

  await expect(respond(parts(100))).rejects.toMatchObject({ code: 'DISK_FULL' });

  const { body } = await respond(parts(30));
  expect(await text(body as Readable)).toHaveLength(3_000_002);
});
