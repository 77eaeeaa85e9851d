import { existsSync } from 'node:fs';
import { chmod, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { randomDelay, SchemaAutoUpdate } from './schema-auto-update.js';

const NEWEST = { internal: 7, external: 1 };

let directory: string;
let events: { event?: string }[];
beforeEach(async () => {
  directory = await mkdtemp(path.join(tmpdir(), 'auto-update-'));
  events = [];
});
afterEach(() => rm(directory, { recursive: true }));

const logger = {
  log: (event: object) => events.push(event),
  warn: (event: object) => events.push(event),
};

/** Gives the turn at the first attempt. */
const lock = {
  acquire: (pause: () => Promise<void>) => pause().then(() => true),
  release: async () => undefined,
  recordStart: async () => undefined,
};

async function script(body: string): Promise<string> {
  const program = path.join(directory, 'update.sh');
  await writeFile(program, `#!/bin/sh\n${body}\n`);
  await chmod(program, 0o755);
  return program;
}

function happened(): (string | undefined)[] {
  return events.map(({ event }) => event);
}

describe('a newer schema', () => {
  it('only logs a warning if there is no program, once for each version', () => {
    const updates = new SchemaAutoUpdate({ program: undefined, logger, lock, delayMs: () => 0 });
    updates.notice(NEWEST);
    updates.notice({ ...NEWEST });
    updates.notice({ ...NEWEST, external: 2 });

    expect(events).toEqual([
      { event: 'schema-behind', newest: NEWEST },
      { event: 'schema-behind', newest: { ...NEWEST, external: 2 } },
    ]);
  });

  it('does not kill a program that stops this daemon to start the next release', async () => {
    const [begun, go, done] = ['begun', 'go', 'done'].map((name) => path.join(directory, name));
    const program = await script(
      `touch "${begun}"; while [ ! -e "${go}" ]; do sleep 0.05; done; touch "${done}"`,
    );
    const updates = new SchemaAutoUpdate({ program, logger, lock, delayMs: () => 0 });
    updates.notice(NEWEST);
    await expect.poll(() => existsSync(String(begun))).toBe(true);

    await updates.close();
    await writeFile(String(go), '');

    await expect.poll(() => existsSync(String(done))).toBe(true);
    expect(happened()).toEqual(['schema-update-started']);
  });

  it('runs the program once and without arguments, however often it is reported', async () => {
    const program = await script(`echo "run:$#" >> "${directory}/log"`);
    const updates = new SchemaAutoUpdate({ program, logger, lock, delayMs: () => 0 });
    updates.notice(NEWEST);
    updates.notice(NEWEST);

    await expect.poll(happened).toContain('schema-update-finished');
    expect(await readFile(path.join(directory, 'log'), 'utf8')).toBe('run:0\n');
    await updates.close();
  });

  it('logs a failure of the program, and allows another run', async () => {
    const updates = new SchemaAutoUpdate({
      program: await script('exit 3'),
      logger,
      lock,
      delayMs: () => 0,
    });
    updates.notice(NEWEST);
    await expect.poll(happened).toContain('schema-update-failed');
    events.length = 0;

    updates.notice(NEWEST);

    await expect.poll(happened).toContain('schema-update-failed');
    await updates.close();
  });

  it('starts no program after it is closed, even during the delay', async () => {
    const program = await script('exit 0');
    const updates = new SchemaAutoUpdate({ program, logger, lock, delayMs: () => 60_000 });
    updates.notice(NEWEST);

    await updates.close();
    updates.notice(NEWEST);

    expect(events).toEqual([]);
  });
});

describe('the delay before an update', () => {
  it.each([
    [10_000, 30_000],
    [60_000, 30_000],
    [500, 1_500],
  ])('with a heartbeat interval of %i ms is spread over %i ms', (intervalMs, longest) => {
    const pauses = Array.from({ length: 1_000 }, () => randomDelay(intervalMs));
    expect(Math.min(...pauses)).toBeGreaterThanOrEqual(0);
    expect(Math.max(...pauses)).toBeLessThan(longest);
    expect(Math.max(...pauses)).toBeGreaterThan(longest / 2);
  });
});
