/** Tests a node without the daemon, which would stop it before the inodes run out. */
import { expect, it, onTestFinished } from 'vitest';
import { clientOf, startNode } from '../engine/nodes.fixture.js';
import { CREATE, fill } from '../engine/stored-files.fixture.js';
import { canInjectDiskFaults, FaultyDisk } from './faulty-disk.fixture.js';

it.runIf(canInjectDiskFaults)(
  'a node whose log cannot grow names the lack of inodes, and returns when there are some',
  async () => {
    const disk = await FaultyDisk.create(128);
    onTestFinished(() => disk[Symbol.asyncDispose]());
    const node = await startNode({ directory: disk.path });
    const storage = node.host.storage;
    const client = clientOf([node], { deadlineMs: 5_000 });
    await client.exec(CREATE);

    const freeInodes = disk.useUpInodes();
    await expect(fill(client, 40)).rejects.toThrow(Error);

    await expect.poll(() => storage.failure).toBeDefined();
    expect(storage.failure).toContain('too few free inodes');
    freeInodes();
    await expect.poll(() => node.host.status).toBe('running');
    await fill(client, 1);
  },
);
