/** Tests removals that fail at each step and are retried, on the real tables and an in-memory cluster. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { silentLogger } from '../../settings/settings.fixture.js';
import { generateKeyPair } from '../../state/certificates/generate.js';
import { publicKeyIdOf } from '../../state/certificates/inspect.js';
import { additionalKeyIds, writeKeyPair } from '../../state/certificates/key-pair-files.js';
import { Failpoints, FAILPOINTS_BY_OPERATION } from '../member/failpoints.js';
import type { Tables } from '../records/core-tables.js';
import { addPending, at, openTables, type FixtureTables } from '../records/tables.fixture.js';
import { decideRemoval, type RemovalTarget } from './decide-removal.js';
import type { RemovalEffects } from './removal-calls.js';
import { RemovalSteps } from './removal-steps.js';

const EFFECTS = ['runPreRemove', 'removeNode', 'distrust', 'reset', 'runPostRemove'] as const;
type Effect = (typeof EFFECTS)[number];

const identity = { cluster: await generateKeyPair(), hasCluster: true };

let database: FixtureTables;
let tables: Tables;

beforeEach(async () => {
  database = await openTables();
  ({ tables } = database);
  for (const host of [1, 2]) await addPending(tables, host);
  // The leader has had its first heartbeat, and the other member has spent its token.
  const [leader] = await tables.members.list();
  if (leader === undefined) throw new Error('no leader');
  await tables.members.recordRound([{ id: leader.id, role: 'voter', heartbeat: new Date() }]);
});
afterEach(() => database.close());

/** A cluster of the leader `c1` and `c2`, whose effects fail on demand. */
class FakeCluster implements RemovalEffects {
  readonly nodes = new Set([1n, 2n]);
  readonly trusted = new Set(['c1', 'c2']);
  isMember = true;
  readonly preRemoved: string[] = [];
  failing: Effect | undefined;
  failpoints = new Failpoints();
  /** Whether a heartbeat round follows the Raft change and updates the trust store before the removal does. */
  hasFastHeartbeats = false;

  /** Fails without doing the work, as a crash before it would. */
  private async effect<T>(name: Effect, work: () => T): Promise<T> {
    if (this.failing === name) throw new Error(`${name} failed`);
    return work();
  }

  async reach(): Promise<void> {
    if (!this.isMember) throw new Error('connection refused');
  }
  runPreRemove(): Promise<void> {
    return this.effect('runPreRemove', () => void this.preRemoved.push('c2'));
  }
  removeNode(id: bigint): Promise<void> {
    return this.effect('removeNode', () => {
      this.nodes.delete(id);
      if (this.hasFastHeartbeats) this.trusted.delete('c2');
    });
  }
  distrust(name: string): Promise<void> {
    return this.effect('distrust', () => void this.trusted.delete(name));
  }
  reset(): Promise<string | undefined> {
    return this.effect('reset', () => {
      this.isMember = false;
      return undefined;
    });
  }
  runPostRemove(): Promise<readonly string[]> {
    return this.effect('runPostRemove', () => []);
  }

  certificatesPath = '/nonexistent';

  async remove(force: boolean, isWithdrawal = false) {
    const decision = decideRemoval({
      name: 'c2',
      address: undefined,
      self: at(1),
      rows: await tables.members.list(),
      trusted: [...this.trusted].map((name) => ({ name, address: at(Number(name.slice(1))) })),
      nodes: [...this.nodes].map((id) => ({ id, address: at(Number(id)) })),
      record: await tables.removals.byName('c2'),
    });
    if (decision.kind !== 'remove') return decision.kind;
    return this.removeTarget({ ...decision.target, isWithdrawal }, force);
  }

  async removeTarget(target: RemovalTarget, force: boolean) {
    const deps = {
      calls: this,
      coreTables: database.coreTables,
      failpoints: this.failpoints,
      identity,
      state: { serverKeyIds: () => additionalKeyIds(this.certificatesPath) },
      logger: silentLogger,
    };
    const { signal } = new AbortController();
    const steps = new RemovalSteps(deps, {
      force,
      signal,
      hookLimit: () => ({ timeoutMs: 60_000 }),
    });
    await steps.prepare(target);
    await steps.remove(target);
    await steps.finish(target);
    return steps.skipped;
  }

  async records() {
    return {
      rows: (await tables.members.list()).map((row) => row.name),
      nodes: [...this.nodes],
      trusted: [...this.trusted],
    };
  }
}

const gone = { rows: ['c1'], nodes: [1n], trusted: ['c1'] };

describe('a removal', () => {
  it('deletes a member from all records and resets it', async () => {
    const cluster = new FakeCluster();
    expect(await cluster.remove(false)).toEqual([]);
    expect(await cluster.records()).toEqual(gone);
    expect([cluster.isMember, cluster.preRemoved]).toEqual([false, ['c2']]);
    expect(await cluster.remove(false)).toBe('done');
  });

  it('reports no skipped step if a heartbeat has updated the trust store first', async () => {
    const cluster = new FakeCluster();
    cluster.hasFastHeartbeats = true;
    expect(await cluster.remove(false)).toEqual([]);
    expect(await cluster.records()).toEqual(gone);
  });

  it.each(EFFECTS)('that failed at %s completes when it is retried', async (step) => {
    const cluster = new FakeCluster();
    cluster.failing = step;
    await expect(cluster.remove(false)).rejects.toThrow(`${step} failed`);
    cluster.failing = undefined;
    await cluster.remove(false);
    expect(await cluster.records()).toEqual(gone);
    expect([cluster.isMember, cluster.preRemoved]).toEqual([false, ['c2']]);
    expect(await cluster.remove(false)).toBe('done');
  });

  it.each(FAILPOINTS_BY_OPERATION.removal)(
    'that was interrupted at %s completes when it is retried',
    async (point) => {
      const cluster = new FakeCluster();
      cluster.failpoints = new Failpoints((reached) => {
        if (reached === point) throw new Error('interrupted');
      });
      await expect(cluster.remove(true)).rejects.toThrow('interrupted');
      cluster.failpoints = new Failpoints();
      await cluster.remove(false);
      expect(await cluster.records()).toEqual(gone);
      expect(cluster.isMember).toBe(false);
      expect(await cluster.remove(false)).toBe('done');
    },
  );

  it.each(EFFECTS)('with force continues when %s fails, and reports it', async (step) => {
    const cluster = new FakeCluster();
    cluster.failing = step;
    const skipped = await cluster.remove(true);
    expect(JSON.stringify(skipped)).toContain(`${step} failed`);
    expect((await cluster.records()).rows).toEqual(['c1']);
  });

  it('changes nothing when the pre-remove hook fails', async () => {
    const cluster = new FakeCluster();
    cluster.failing = 'runPreRemove';
    await expect(cluster.remove(false)).rejects.toThrow(
      'Failed to execute pre-remove hook on cluster member "c2": runPreRemove failed',
    );
    expect((await cluster.records()).rows).toEqual(['c1', 'c2']);
    expect(await tables.removals.byName('c2')).toBeUndefined();
  });

  it('with force does not wait for an unreachable member', async () => {
    const cluster = new FakeCluster();
    cluster.isMember = false;
    cluster.failing = 'runPreRemove';
    const skipped = await cluster.remove(true);
    expect(skipped).toEqual([
      { step: 'reach', reason: 'connection refused' },
      { step: 'pre-remove hook', reason: 'the member cannot be reached' },
      { step: 'reset', reason: 'the member cannot be reached; it notices at its next start' },
    ]);
    expect(await cluster.records()).toEqual(gone);
  });

  const key = publicKeyIdOf(identity.cluster.certificate);

  it.each([
    ['that is removed', false],
    ['that leaves', true],
  ])(
    'records that a member %s had the cluster key and has deleted it',
    async (_how, isWithdrawal) => {
      await new FakeCluster().remove(false, isWithdrawal);
      expect(await tables.exposedKeys.list()).toEqual([{ key, how: 'left', member: 'c2' }]);
    },
  );

  it('records that an unreachable member still has the cluster key', async () => {
    const cluster = new FakeCluster();
    cluster.isMember = false;
    await cluster.remove(true);
    expect(await tables.exposedKeys.list()).toEqual([{ key, how: 'removed', member: 'c2' }]);
  });

  describe('with installed certificates', () => {
    async function install(cluster: FakeCluster, name: string) {
      if (cluster.certificatesPath === '/nonexistent') {
        cluster.certificatesPath = await mkdtemp(path.join(tmpdir(), 'certificates-'));
        onTestFinished(() => rm(cluster.certificatesPath, { recursive: true }));
      }
      const pair = await generateKeyPair();
      await writeKeyPair(cluster.certificatesPath, name, pair);
      return publicKeyIdOf(pair.certificate);
    }
    const exposed = async () =>
      new Set(
        (await tables.exposedKeys.list()).flatMap((it) => (it.how === 'removed' ? it.key : [])),
      );

    it('records all keys of an unreachable member, but none that is installed before a retry', async () => {
      const cluster = new FakeCluster();
      const keys = [key, await install(cluster, 'management'), await install(cluster, 'web')];
      cluster.isMember = false;
      await cluster.remove(true);
      await install(cluster, 'web');
      await cluster.removeTarget({ name: 'c2', address: at(2), nodeId: 2n, isRetry: true }, true);
      expect(await exposed()).toEqual(new Set(keys));
    });

    it('records that a reachable member has deleted them', async () => {
      const cluster = new FakeCluster();
      await install(cluster, 'management');
      await cluster.remove(false);
      expect(await exposed()).toEqual(new Set());
    });
  });

  it('keeps the record of a dead member when its replacement or many other members leave', async () => {
    await tables.exposedKeys.add({ key: String(key), how: 'removed', member: 'c2' });
    await new FakeCluster().remove(false);
    for (let number = 3; number < 110; number += 1)
      await tables.exposedKeys.add({ key: String(key), how: 'left', member: `c${number}` });
    expect(await tables.exposedKeys.list()).toContainEqual({ key, how: 'removed', member: 'c2' });
  });

  describe('of c3, which has joined with a token,', () => {
    const token = { name: 'c3', secret: 'secret', expiresAt: undefined };

    beforeEach(async () => {
      await tables.tokens.issue(token, new Date());
      await tables.tokens.reserve('secret', 'cert-3', new Date());
      await addPending(tables, 3);
    });

    async function removeThird(isWithdrawal?: boolean): Promise<void> {
      const named = { name: 'c3', address: at(3), nodeId: undefined, isRetry: false };
      const target = isWithdrawal === undefined ? named : { ...named, isWithdrawal };
      await new FakeCluster().removeTarget(target, true);
    }

    it('releases the token if c3 withdraws its join', async () => {
      await removeThird(true);
      expect(await tables.tokens.list(new Date())).toEqual([token]);
      expect(await tables.exposedKeys.list()).toEqual([]);
    });

    it.each([undefined, false])(
      'leaves the token spent if another member removes c3',
      async (isWithdrawal) => {
        await removeThird(isWithdrawal);
        expect(await tables.tokens.list(new Date())).toEqual([]);
        await expect(tables.tokens.requireIssued(token.secret)).rejects.toThrow('not found');
      },
    );
  });
});
