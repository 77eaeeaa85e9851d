import { mkdir, mkdtemp, readdir, rm, stat, utimes, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Readable } from 'node:stream';
import type { LoggerService } from '@nestjs/common';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { Destinations } from './destinations.js';
import { ScheduledBackups } from './scheduled-backups.js';
import { textBackup } from './legacy/text-backup.fixture.js';

let root: string;
let directory: string;
let running: ScheduledBackups | undefined;
const events: string[] = [];
const note = (message: unknown) => {
  const isEvent = typeof message === 'object' && message !== null && 'event' in message;
  if (isEvent) events.push(String(message.event));
};
const logger: LoggerService = { log: note, error: note, warn: note };

beforeEach(async () => {
  root = await mkdtemp(path.join(tmpdir(), 'scheduled-'));
  directory = path.join(root, 'backups');
  events.length = 0;
});
afterEach(async () => {
  await running?.beforeApplicationShutdown();
  await rm(root, { recursive: true, force: true });
});

async function intact(): Promise<Readable> {
  const header = {
    created: '',
    application: '1',
    member: 'c1',
    schema: { internal: 6, external: 0 },
  };
  return Readable.from([textBackup(header, [])]);
}

function start({ take = intact, now = () => new Date(), ...deps } = {}): void {
  const lastKnown = { intervalMs: 50, keep: 2, recipients: [] };
  const own = { automatic: false, directory };
  const destination = new Destinations({ own, state: { path: root } }).directory;
  running = new ScheduledBackups({
    destinations: { directory: { ...destination, take: async (write) => write(await take()) } },
    settings: { lastKnown, effective: async () => lastKnown },
    rebuild: { awaitsRestore: false },
    clock: { now },
    isOpen: () => true,
    publish: () => undefined,
    logger,
    ...deps,
  });
  running.onApplicationBootstrap();
}

describe('scheduled backups', () => {
  it('are taken at each interval with private modes, and only the newest are kept', async () => {
    let taken = 0;
    start({
      now: () => new Date(Date.UTC(2026, 0, 1, 0, taken)),
      take: () => {
        taken += 1;
        return intact();
      },
    });
    await expect.poll(() => taken).toBeGreaterThan(4);
    await running?.beforeApplicationShutdown();
    const names = await readdir(directory);
    expect(names).toHaveLength(2);
    expect(names[0]).toMatch(/^backup-2026-01-01T/);
    const modes = await Promise.all(names.map((name) => stat(path.join(directory, name))));
    expect(modes.map(({ mode }) => mode & 0o777)).toEqual([0o600, 0o600]);
    expect((await stat(directory)).mode & 0o777).toBe(0o700);
  });

  it("keep pruning after a restart, but never delete a previous cluster's backups", async () => {
    let taken = 0;
    const deps = {
      now: () => new Date(Date.UTC(2026, 0, 1, 0, taken)),
      take: () => {
        taken += 1;
        return intact();
      },
    };
    const run = async (): Promise<string[]> => {
      const enough = taken + 3;
      start(deps);
      await expect.poll(() => taken).toBeGreaterThanOrEqual(enough);
      await running?.beforeApplicationShutdown();
      return readdir(directory);
    };
    await run();
    const before = await run();
    expect(before).toHaveLength(2);
    await rm(path.join(root, 'backups.mark'));
    const after = await run();
    expect(after).toHaveLength(4);
    expect(after).toEqual(expect.arrayContaining(before));
  });

  it('are retried after a failure, which leaves no file behind', async () => {
    start({
      take: () => {
        if (events.length > 1) return intact();
        return Promise.resolve(Readable.from([Buffer.from('no backup')]));
      },
    });
    await expect.poll(() => events.includes('backup-taken')).toBe(true);
    await running?.beforeApplicationShutdown();
    expect(events.slice(0, 2)).toEqual(['scheduled-backup-failed', 'scheduled-backup-failed']);
    expect(await readdir(directory)).toHaveLength(1);
  });

  it('delete abandoned temporary files, but not one that another member is writing', async () => {
    await mkdir(directory);
    const [left, written] = [1, 2].map((at) => `.${at}0000000-0000-4000-8000-000000000000.tmp`);
    for (const name of [left, written]) await writeFile(path.join(directory, `${name}`), '');
    await utimes(path.join(directory, `${left}`), 0, 0);
    start();
    await expect.poll(() => events).toContain('backup-taken');
    const names = await readdir(directory);
    expect(names).toContain(written);
    expect(names).not.toContain(left);
  });

  it('wait for the database, and stop with the daemon', async () => {
    let checks = 0;
    start({
      isOpen: () => {
        checks += 1;
        return false;
      },
    });
    await expect.poll(() => checks).toBeGreaterThan(2);
    await running?.beforeApplicationShutdown();
    await expect(readdir(directory)).rejects.toThrow('ENOENT');
  });

  it('log an error if the directory cannot be created', async () => {
    await writeFile(directory, '');
    start();
    await expect.poll(() => events[0]).toBe('scheduled-backup-failed');
  });
});
