/** A member gets the configured engine or the recorded one, and never another. */
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { ConsoleLogger } from '@nestjs/common';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { EngineName } from '../../settings/daemon-settings.js';
import { parseDaemonArgs } from '../../settings/parse-daemon-args.js';
import type { OpenOptions, OpenPlan } from './database-runtime.js';
import { openRuntime, requireReplication } from './open-runtime.js';
import { engineFile } from './recorded-engine.js';

let directory: string;

beforeEach(async () => {
  directory = await mkdtemp(path.join(tmpdir(), 'engine-'));
});
afterEach(() => rm(directory, { recursive: true, force: true }));

function settings(engine?: EngineName) {
  const logger = new ConsoleLogger({ logLevels: [] });
  return parseDaemonArgs(
    { stateDir: directory, version: '1', logger, ...(engine && { engine }) },
    {},
  );
}

function options(plan: OpenPlan = { kind: 'bootstrap' }): OpenOptions {
  const pair = { certificate: '', privateKey: '' };
  return {
    plan,
    address: '127.0.0.1:1',
    directory,
    trust: { identity: pair, serving: pair, trustedServers: [], trustedPeers: [] },
    signal: new AbortController().signal,
  };
}

const record = (text: string) => writeFile(path.join(directory, 'engine'), text);
const noRound = () => Promise.resolve();

describe('the recorded engine', () => {
  it("is undefined in an unused directory or a Go member's directory", async () => {
    expect(await engineFile.read(directory)).toBeUndefined();
  });

  it('is written when an engine is opened, and used when none is configured', async () => {
    const first = await openRuntime(settings('sqlite'), options(), noRound);
    await first.sql.open();
    await first.close();
    expect(await readFile(path.join(directory, 'engine'), 'utf8')).toBe('sqlite\n');
    const second = await openRuntime(settings(), options({ kind: 'restart' }), noRound);
    await second.close();
    expect(second.name).toBe('sqlite');
  });

  it.each(['', 'postgres', 'sqlite dqlite'])(
    'is rejected if the file contains %j',
    async (text) => {
      await record(text);
      await expect(engineFile.read(directory)).rejects.toMatchObject({
        code: 'STATE_FILE_UNREADABLE',
      });
    },
  );

  it.each([
    ['sqlite', 'dqlite'],
    ['dqlite', 'sqlite'],
  ] as const)('%s cannot be opened as %s, and stays recorded', async (recorded, wanted) => {
    await record(recorded);
    await expect(openRuntime(settings(wanted), options(), noRound)).rejects.toMatchObject({
      code: 'ENGINE_MISMATCH',
    });
    expect(await engineFile.read(directory)).toBe(recorded);
  });
});

describe('peers', () => {
  it.each([
    ['configured', 'sqlite', undefined],
    ['recorded', undefined, 'sqlite'],
  ] as const)('are impossible with sqlite %s', async (_how, wanted, recorded) => {
    if (recorded !== undefined) await record(recorded);
    await expect(requireReplication(settings(wanted), directory)).rejects.toMatchObject({
      code: 'ENGINE_CANNOT_JOIN',
      status: 400,
    });
  });

  it('are possible with dqlite, which is the default', async () => {
    await expect(requireReplication(settings(), directory)).resolves.toBeUndefined();
    await expect(requireReplication(settings('dqlite'), directory)).resolves.toBeUndefined();
  });
});
