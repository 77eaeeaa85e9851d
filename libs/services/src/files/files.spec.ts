import { createHash, randomBytes } from 'node:crypto';
import { PassThrough, Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { startMember } from '../services.fixture.js';
import { CHUNK_BYTES } from './file-table.js';
import { ClusterFilesModule, FileStore } from './index.js';

const LARGE = randomBytes(2 * CHUNK_BYTES + 100);
const sha256 = (bytes) => createHash('sha256').update(bytes).digest('hex');

async function start(options = {}) {
  const member = await startMember({ imports: [ClusterFilesModule.forRoot(options)] });
  const files = member.get(FileStore);
  return Object.assign(member, {
    files,
    read: async (...args) => buffer((await files.get(...args)).stream),
  });
}

describe('FileStore', () => {
  it('stores buffers, text and streams of any size', async () => {
    const { files, read } = await start();
    const pieces = [
      LARGE.subarray(0, 7),
      LARGE.subarray(7, CHUNK_BYTES + 9),
      LARGE.subarray(CHUNK_BYTES + 9),
    ];
    const cases = [
      ['', ''],
      ['é\0', 'é\0'],
      [new Uint8Array(CHUNK_BYTES), new Uint8Array(CHUNK_BYTES)],
      [Readable.from(pieces), LARGE],
      [new Blob([LARGE]).stream(), LARGE],
    ];
    for (const [content, bytes] of cases) {
      const expected = {
        key: 'a',
        size: Buffer.from(bytes).length,
        contentType: 'image/png',
        sha256: sha256(bytes),
      };
      expect(await files.put('a', content, { contentType: 'image/png' })).toMatchObject(expected);
      expect(sha256(await read('a'))).toBe(expected.sha256);
    }
    expect(await files.usage()).toEqual({ files: 1, bytes: LARGE.length });
  });

  it('reads any range', async () => {
    const { files, read } = await start();
    await files.put('a', LARGE);
    const offset = fc
      .tuple(fc.nat(3), fc.integer({ min: -2, max: 101 }))
      .map(([chunk, delta]) => Math.max(0, chunk * CHUNK_BYTES + delta));
    await fc.assert(
      fc.property(offset, offset, async (a, b) => {
        const [start, end] = [Math.min(a, b), Math.max(a, b)];
        expect((await read('a', { start, end })).equals(LARGE.subarray(start, end + 1))).toBe(true);
      }),
      { numRuns: 40 },
    );
  });

  it('finishes a download with the version that it began with, and frees a deleted file', async () => {
    const { files, sql } = await start();
    await files.put('a', LARGE);
    const [first, second] = [await files.get('a'), await files.get('a')];
    await files.put('a', 'new');
    for await (const chunk of first.stream) chunk.fill(0);
    expect([await files.delete('a'), await files.delete('a'), await files.get('a')]).toEqual([
      true,
      false,
      undefined,
    ]);
    expect(sha256(await buffer(second.stream))).toBe(sha256(LARGE));
    expect(await sql('SELECT number FROM cluster_file_chunks')).toEqual([]);
  });

  it('keeps the old file if an upload fails or its transaction rolls back', async () => {
    const { files, db, read } = await start();
    await files.put('a', 'old');
    const failing = new PassThrough();
    const caller = new AbortController();
    const uploads = [
      files.put('a', failing),
      files.put('a', new PassThrough(), { signal: caller.signal }),
      files.put('a', 'short', { size: 6 }),
      files.put('a', Object.assign(Readable.from(['cut']), { truncated: true })),
      db.transaction(() => files.put('a', 'new').then(() => Promise.reject(new Error('undo')))),
    ];
    failing.destroy(new Error('disconnected'));
    caller.abort(new Error('gave up'));
    const messages = (await Promise.allSettled(uploads)).map(({ reason }) => reason?.message);
    expect(messages).toEqual([
      'disconnected',
      'gave up',
      expect.stringContaining('5 bytes instead of 6'),
      expect.stringContaining('cut off'),
      'undo',
    ]);
    expect(String(await read('a'))).toBe('old');
  });

  it('rejects a stream that cannot deliver all of its bytes', async () => {
    const { files, read } = await start();
    const stream = () => new PassThrough().end(Buffer.of(1, 2, 255));
    const [partly, wholly, web] = [stream(), stream(), new Blob(['web']).stream()];
    const generator = stream().iterator();
    partly.read(1);
    await Promise.all([buffer(wholly), buffer(web), files.put('b', generator)]);
    await files.put('a', 'old');
    const cases = [
      [partly, 'already been read'],
      [wholly, 'already been read'],
      [web, 'already been read'],
      [generator, 'already been read'],
      [stream().destroy(), 'ended early'],
      [stream().setEncoding('utf8'), 'decodes'],
      [stream().setEncoding('latin1'), 'decodes'],
    ];
    for (const [content, message] of cases)
      await expect(files.put('a', content)).rejects.toThrow(message);
    expect(String(await read('a'))).toBe('old');
  });

  it('stores a stream that is observed, decoded without loss, or put back', async () => {
    const { files, read } = await start();
    const stream = () => new PassThrough().end('\uFEFFé\r\n');
    const peeked = stream();
    peeked.unshift(peeked.read(1));
    await files.put(
      'a',
      stream().on('data', () => undefined),
    );
    await files.put('b', stream().setEncoding('utf8'));
    await files.put('c', peeked, { size: 7 });
    for (const key of 'abc') expect(String(await read(key))).toBe('\uFEFFé\r\n');
  });

  it('lets only one of several writers with the same condition succeed', async () => {
    const { files } = await start();
    const winners = async (conditions) => {
      const writes = [1, 2, 3].map(() => files.put('a', randomBytes(8), { conditions }));
      return (await Promise.allSettled(writes)).filter(({ reason }) => reason?.status !== 412);
    };
    const created = await winners({ 'if-none-match': '*' });
    expect(created).toHaveLength(1);
    const replaced = await winners({ 'If-Match': `"${created[0].value.sha256}"` });
    expect(replaced).toEqual([{ status: 'fulfilled', value: await files.stat('a') }]);
  });

  it('rejects a stream that stalls, and closes it', async () => {
    const { files } = await start({ idleTimeoutMs: 20 });
    const stalled = new PassThrough();
    stalled.write('first part');
    await expect(files.put('a', stalled)).rejects.toMatchObject({
      code: 'UPLOAD_TIMEOUT',
      status: 408,
    });
    expect(stalled.destroyed).toBe(true);
    expect(await files.stat('a')).toBeUndefined();
  });

  it('stops reading at the size limits', async () => {
    const { files, findings } = await start({ maxFileBytes: 100, maxTotalBytes: 150 });
    const endless = new Readable({ read: () => endless.push('x') });
    await expect(files.put('a', endless)).rejects.toMatchObject({ code: 'TOO_LARGE', status: 413 });
    expect(endless.destroyed).toBe(true);
    await expect(files.put('a', new PassThrough(), { size: 101 })).rejects.toMatchObject({
      code: 'TOO_LARGE',
    });
    const results = await Promise.allSettled(
      ['a', 'b'].map((key) => files.put(key, Buffer.alloc(100))),
    );
    expect(results.map(({ reason }) => reason?.code).toSorted()).toEqual([
      'STORAGE_FULL',
      undefined,
    ]);
    const [{ key }] = await files.list();
    await files.put('c', Buffer.alloc(50));
    await files.put(key, Buffer.alloc(100, 1));
    expect(await findings()).toMatchObject([
      { check: 'files', problem: 'The file store is 100% full (150 of 150 bytes)' },
    ]);
  });

  it('lists by prefix and in pages, and treats keys as text', async () => {
    const { files } = await start();
    for (const key of ['a%', 'a/1', 'a/2', 'a/😀', 'a0', 'A/1', '../b']) await files.put(key, '');
    const keys = async (options) => (await files.list(options)).map(({ key }) => key);
    expect(await keys('a/')).toEqual(['a/1', 'a/2', 'a/😀']);
    expect(await keys('a%')).toEqual(['a%']);
    expect(await keys({ prefix: 'a/', after: 'a/1', limit: 1 })).toEqual(['a/2']);
    expect(await keys({ prefix: 'a/1' })).toEqual(['a/1']);
    expect(await keys()).toHaveLength(7);
  });

  it('rejects invalid arguments', async () => {
    const { files } = await start();
    const calls = [
      () => files.put('', 'x'),
      () => files.put('a\nb', 'x'),
      () => files.put('a', { not: 'bytes' }),
      () => files.put('a', undefined),
      () => files.put('a', 'x', { contentType: 'text/html\r\nSet-Cookie: a' }),
      () => files.get('a', { start: 2, end: 1 }),
      () => files.list({ limit: 0 }),
      () => files.put('a', 'x', { conditions: new Headers({ 'if-match': '*' }) }),
      () => files.delete('a', { conditions: { 'if-match': 1 } }),
    ];
    for (const call of calls)
      await expect(call()).rejects.toMatchObject({ code: 'INVALID_ARGUMENT', status: 400 });
  });

  it('is part of a backup', async () => {
    const [original, replacement] = [await start(), await start()];
    await original.files.put('a', LARGE);
    await replacement.files.put('b', 'replaced');
    await replacement.admin().restore(await original.backUp());
    expect(await replacement.files.list()).toEqual(await original.files.list());
    expect(await replacement.files.usage()).toEqual({ files: 1, bytes: LARGE.length });
    expect(sha256(await replacement.read('a'))).toBe(sha256(LARGE));
  });
});
