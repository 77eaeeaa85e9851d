/**
 * Restarts of one member, of all members and of the leader, on real processes. `test/tour` covers cluster formation.
 */
import { beforeAll, describe, expect, it } from 'vitest';
import { z } from 'zod';
import type { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';
import { eventually } from '../support/eventually.js';
import { Load } from '../support/load.js';

const TIMEOUT_MS = 120_000;
const items = z.array(z.object({ name: z.string() }));

/** Defines the tests for three online members with a drain timeout. They leave all members online. */
export function describeRestarts(given: () => DaemonCluster): void {
  describe('a cluster of three', () => {
    let cluster: DaemonCluster;

    beforeAll(() => {
      cluster = given();
    });

    it('shows the same members on every member, over socket and TLS', async () => {
      const tables = await Promise.all([
        ...cluster.members.map((member) => member.request('GET', '/core/1.0/cluster')),
        ...cluster.members.map((member) =>
          member.requestTls(cluster.member(1), 'GET', '/core/1.0/cluster'),
        ),
      ]);
      for (const table of tables) expect(identities(table.metadata)).toEqual(['c1', 'c2', 'c3']);
    });

    it('keeps the same trust store on every member', async () => {
      await eventually('equal trust stores', TIMEOUT_MS, async () => {
        for (const name of ['c1', 'c2', 'c3']) {
          const files = await Promise.all(
            cluster.members.map((member) => member.file(`truststore/${name}.yaml`)),
          );
          expect(new Set(files).size).toBe(1);
        }
      });
    });

    it('fans a request out to all other members, from the local or a remote member', async () => {
      const [first, second, third] = [cluster.member(1), cluster.member(2), cluster.member(3)];
      const response = (member: Daemon, from: Daemon) =>
        `cluster member at address "${member.address}" received message "Testing 1 2 3..." from cluster member at address "${from.address}"`;
      const lines = async (...address: string[]) =>
        (await first.control('extended', ...address)).trimEnd().split('\n').toSorted();
      expect(await lines()).toEqual([response(second, first), response(third, first)].toSorted());
      expect(await lines(second.address)).toEqual(
        [response(first, second), response(third, second)].toSorted(),
      );
    });

    it.each(['simple', 'websocket'])(
      'fans out from the targeted member, over the %s endpoint',
      async (mode) => {
        const [first, second, third] = [cluster.member(1), cluster.member(2), cluster.member(3)];
        const senders = async (...args: string[]) => {
          const out = await first.control('extended', mode, ...args);
          return out
            .trimEnd()
            .split('\n')
            .toSorted()
            .map((line) => line.split('from cluster member at ')[1]);
        };
        const twice = (member: Daemon) =>
          Array.from({ length: 2 }, () => `address "${member.address}"`);
        expect(await senders()).toEqual(twice(first));
        expect(await senders('--target', 'c2')).toEqual(twice(second));
        expect(await senders(second.address, '--target', 'c3')).toEqual(twice(third));
        const { code, err } = await first.tryControl('extended', mode, '--target', 'c9');
        expect({ code, err }).toEqual({
          code: 1,
          err: expect.stringContaining('CoreClusterMember not found'),
        });
      },
    );

    it('stays available while one member restarts', async () => {
      const [first, second] = [cluster.member(1), cluster.member(2)];
      expect(await second.stop()).toEqual({ code: 0, signal: null });
      await create(first, 'while c2 was away');
      await second.start();
      expect(await listed(second)).toContain('while c2 was away');
      await cluster.settled();
    });

    it('recovers after all members are killed at once', async () => {
      await Promise.all(cluster.members.map((member) => member.kill()));
      await Promise.all(cluster.members.map((member) => member.start()));
      await cluster.settled();
      await create(cluster.member(1), 'after all were killed');
      expect(await listed(cluster.member(3))).toContain('after all were killed');
    });

    it('recovers when all members are stopped and restarted in another order', async () => {
      const [first, second, third] = [cluster.member(1), cluster.member(2), cluster.member(3)];
      for (const member of [first, second, third]) {
        expect(await member.stop()).toEqual({ code: 0, signal: null });
      }
      // The first member to start finds no quorum, and must wait for the others.
      await Promise.all([first, third, second].map((member) => member.start()));
      await cluster.settled();
      await create(third, 'after all were stopped');
      expect(await listed(first)).toContain('after all were stopped');
    });

    it('transfers leadership when the leader gets a shutdown request', async () => {
      const leader = await cluster.leader();
      const others = cluster.members.filter((member) => member !== leader);
      const response = await leader.request('POST', '/core/control/shutdown');
      expect(response.text).toBe(
        '{"type":"sync","status":"Success","status_code":200,"operation":"","error_code":0,"error":"","metadata":{}}\n',
      );
      const [other] = others;
      if (!other) throw new Error('no other member is left');
      await create(other, 'after the hand-over');
      expect(await leader.exit()).toEqual({ code: 0, signal: null });
      // The new leader came from a transfer, not from an election timeout.
      expect(await leader.log()).toContain('database-leadership-transferred');
      await leader.gone();
      await leader.start();
      await cluster.settled();
    });

    it('responds to every accepted request during a graceful shutdown under load', async () => {
      const leader = await cluster.leader();
      const [other] = cluster.members.filter((member) => member !== leader);
      if (!other) throw new Error('no other member is left');
      const load = await Load.on(leader, other, 8);
      await eventually('the load to be on', TIMEOUT_MS, () => {
        if (load.successes < 20) throw new Error(`${load.successes} requests succeeded`);
      });
      await leader.control('shutdown');
      expect(await leader.exit()).toEqual({ code: 0, signal: null });
      const outcomes = await load.end();
      expect(outcomes.filter(({ kind }) => kind === 'cut')).toEqual([]);
      const failures = outcomes.filter(
        (outcome) => outcome.kind === 'responded' && outcome.status !== 200,
      );
      expect(failures.map((outcome) => outcome.kind === 'responded' && outcome.status)).toEqual(
        failures.map(() => 503),
      );
      await create(other, 'after the load');
      await leader.gone();
      await leader.start();
      await cluster.settled();
    });
  });
}

async function create(member: Daemon, name: string): Promise<void> {
  const response = await member.request('POST', '/1.0/items', { name });
  if (response.status !== 200) throw new Error(`${response.status} ${response.error}`);
}

async function listed(member: Daemon): Promise<string[]> {
  const response = await member.request('GET', '/1.0/items');
  if (response.status !== 200) throw new Error(`${response.status} ${response.error}`);
  return items.parse(response.metadata).map(({ name }) => name);
}

function identities(metadata: unknown): string[] {
  return items.parse(metadata).map(({ name }) => name);
}
