import { once } from 'node:events';
import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { describe, expect, it } from 'vitest';
import { BackupDownloads } from './backup-downloads.js';

async function started() {
  const downloads = new BackupDownloads();
  const source = new PassThrough();
  const stream = await downloads.track('a', async (onCopied) => {
    expect(downloads.get('a')).toMatchObject({ state: 'copying', total: null });
    onCopied(4);
    return source;
  });
  source.write('abc');
  await once(stream, 'readable');
  return { downloads, source, stream };
}

describe('a backup download', () => {
  it('counts as sent only after its last byte has been read', async () => {
    const { downloads, source, stream } = await started();
    expect(downloads.get('a')).toEqual({ state: 'sending', sent: 3, total: 4, error: null });

    source.end('de');

    expect(await text(stream)).toBe('abcde');
    await expect.poll(() => downloads.get('a')).toMatchObject({ state: 'sent', sent: 5, total: 5 });
  });

  it.each(['stream', 'source'] as const)('fails if the %s is destroyed', async (end) => {
    const download = await started();

    download[end].destroy();

    await expect.poll(() => download.downloads.get('a')).toMatchObject({ state: 'failed' });
    expect([download.source.destroyed, download.stream.destroyed]).toEqual([true, true]);
  });

  it('reports why it could not start, and is forgotten after 32 others', async () => {
    const downloads = new BackupDownloads();
    for (let id = 0; id <= 32; id += 1) {
      const tracked = downloads.track(`${id}`, () => Promise.reject(new Error('No space')));
      await expect(tracked).rejects.toThrow('No space');
    }

    expect(downloads.get('0')).toBeUndefined();
    expect(downloads.get('1')).toMatchObject({ state: 'failed', error: 'No space' });
  });
});
