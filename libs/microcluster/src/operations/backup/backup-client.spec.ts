import { once } from 'node:events';
import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { startRecordingServer } from '../../client/recording-server.fixture.js';
import { Microcluster } from '../../microcluster.js';
import { Members } from '../recovery/member.fixture.js';

let target: string;

beforeEach(async () => {
  target = await mkdtemp(path.join(tmpdir(), 'backups-'));
});
afterEach(async () => {
  await rm(target, { recursive: true, force: true });
});

const backupFile = () => path.join(target, 'backup.mcb');

describe('the backup timeout', () => {
  it('also covers the response body', async () => {
    const socketPath = path.join(target, 'control.socket');
    const server = await startRecordingServer({ path: socketPath });
    try {
      server.respond = (_request, response) => {
        response.writeHead(200);
        response.write('half of a back');
        return undefined;
      };
      const timeoutMs = 1_000;
      await expect(new Microcluster(target).backUp(backupFile(), { timeoutMs })).rejects.toThrow(
        expect.objectContaining({
          code: 'TIMEOUT',
          message: `The backup ${backupFile()} timed out after 1000 ms; check that the daemon is responding, or increase the timeout`,
        }),
      );
      expect(await readdir(target)).toEqual(['control.socket']);
      // The connection is closed, so the daemon stops too.
      await Promise.all(
        server.connections.map((socket) => socket.destroyed || once(socket, 'close')),
      );
    } finally {
      await server.close();
    }
  });

  it('also applies to an offline backup', async () => {
    await using members = await Members.create();
    const app = new Microcluster(members.state('c1'));
    // Shorter than the database's startup time.
    await expect(app.backUp(backupFile(), { timeoutMs: 20 })).rejects.toMatchObject({
      code: 'TIMEOUT',
    });
    expect(await readdir(target)).toEqual([]);
    // The copy was removed and the lock released, so a retry succeeds.
    await app.backUp(backupFile());
  });

  it('is disabled by default, and verification honors its own abort signal', async () => {
    await using members = await Members.create();
    const app = new Microcluster(members.state('c1'));
    const header = await app.backUp(backupFile());
    expect(await app.checkBackup(backupFile())).toEqual(header);
    const signal = AbortSignal.abort();
    await expect(app.checkBackup(backupFile(), { signal })).rejects.toThrow('abort');
  });
});
