/**
 * Tests leadership transfer and suspension on a full disk. `test/faults/short.e2e-spec.ts` does the same with real
 * nodes.
 */
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { NodeInfo } from '@microcluster/dqlite';
import { beforeEach, describe, expect, it } from 'vitest';
import { silentLogger } from '../../settings/settings.fixture.js';
import { handleFullDisk } from './full-disk.js';

const node = (id: bigint, role: NodeInfo['role'] = 'voter'): NodeInfo => ({
  id,
  address: `10.0.0.${id}:1`,
  role,
});

let directory: string;
let happened: string[];
let members: NodeInfo[];
let leader: NodeInfo | undefined;
let emit: Record<'exhausted' | 'regained', () => void>;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'full-disk-'));
  happened = [];
  members = [node(1n), node(2n), node(3n)];
  leader = members[0];
  const nothing = (): void => undefined;
  emit = { exhausted: nothing, regained: nothing };
  const note = (what: string) => (): void => void happened.push(what);
  handleFullDisk({
    directory,
    app: {
      id: 1n,
      leader: () => Promise.resolve(leader),
      members: () => Promise.resolve(members),
      transfer: () => {
        happened.push('transfer');
        leader = members[1];
        return Promise.resolve();
      },
    },
    host: { suspend: note('suspend'), resume: note('resume') },
    guard: { on: (event, listener) => void (emit[event] = listener) },
    logger: silentLogger,
    handoverMs: 10_000,
  });
  return () => rmSync(directory, { recursive: true });
});

describe('a node whose disk fills up', () => {
  it('transfers leadership before it stops following', async () => {
    emit.exhausted();
    await expect.poll(() => happened).toEqual(['transfer', 'suspend']);
  });

  it('is suspended once despite repeated polls, and resumes when there is space', async () => {
    leader = members[2];
    for (let times = 0; times < 3; times += 1) emit.exhausted();
    await expect.poll(() => happened).toEqual(['suspend']);
    emit.exhausted();
    emit.regained();
    emit.regained();
    await expect.poll(() => happened).toEqual(['suspend', 'resume']);
    emit.exhausted();
    await expect.poll(() => happened).toEqual(['suspend', 'resume', 'suspend']);
  });

  it('gets back the space of the snapshot that it was writing', async () => {
    const kept = ['snapshot-1-2-3', 'tmp-damaged', 'tmp-disk-probe', 'tmp-log-record'];
    for (const name of [...kept, 'tmp-a8Xk2Q']) writeFileSync(join(directory, name), '');
    emit.exhausted();
    await expect.poll(() => readdirSync(directory).toSorted()).toEqual(kept);
  });

  it('is not suspended if space is freed first', async () => {
    leader = members[2];
    emit.exhausted();
    emit.regained();
    await new Promise((resolve) => setImmediate(resolve));
    expect(happened).toEqual([]);
  });

  it('is also suspended while there is no leader, because one may be elected at any moment', async () => {
    leader = undefined;
    emit.exhausted();
    await expect.poll(() => happened).toEqual(['suspend']);
  });

  it.each([
    ['the only one', () => [node(1n)]],
    ['the only voter', () => [node(1n), node(2n, 'spare')]],
  ])('keeps running as %s, and is suspended once another node leads', async (_what, cluster) => {
    members = cluster();
    emit.exhausted();
    await new Promise((resolve) => setImmediate(resolve));
    expect(happened).toEqual([]);
    leader = node(2n);
    await expect
      .poll(() => {
        emit.exhausted();
        return happened;
      })
      .toEqual(['suspend']);
  });
});
