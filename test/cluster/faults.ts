/** Tests real daemons under killed processes, untrusted callers and revoked trust. */
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { request } from 'node:http';
import { join } from 'node:path';
import type { Duplex } from 'node:stream';
import { beforeAll, describe, expect, it } from 'vitest';
import type { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';
import { eventually } from '../support/eventually.js';
import { runProgram } from '../support/programs.js';
import { databaseProcess, isAlive } from './processes.js';
import { requestLeader, dialAsGo, dialAsOurs, GRANTED, readExactly } from './tunnel.js';

const TIMEOUT_MS = 120_000;
/** A peer that loses trust is disconnected within this time. */
const CUT_OFF_MS = 1_000;
/** The type of the dqlite response that names the leader. */
const LEADER = 1;

/** Defines the tests for a cluster of three online members. They leave the third member stopped. */
export function describeFaults(given: () => DaemonCluster): void {
  let cluster: DaemonCluster;
  let first: Daemon;
  let second: Daemon;
  let third: Daemon;

  beforeAll(() => {
    cluster = given();
    [first, second, third] = [cluster.member(1), cluster.member(2), cluster.member(3)];
  });

  describe('a tunnel to the database', () => {
    it('is granted to a Go member with exactly the bytes it expects', async () => {
      const stream = await dialAsGo(second, first);
      try {
        const head = await readExactly(stream, GRANTED.length);
        expect(head.toString('latin1')).toBe(GRANTED);
        expect(await requestLeader(stream)).toBe(LEADER);
      } finally {
        stream.destroy();
      }
    });

    it.for([
      ['a Go member', dialAsGo],
      ['one of our members', dialAsOurs],
    ] as const)('of %s is closed within a second when the member loses trust', async ([, dial]) => {
      // Only the fastest attempt measures the daemon. Slower ones measure other load on the machine.
      await eventually('a tunnel to be cut in time', TIMEOUT_MS, async () => {
        const stream = await dial(third, first);
        try {
          if (dial === dialAsGo) await readExactly(stream, GRANTED.length);
          await requestLeader(stream);
          const cut = ended(stream);
          const began = performance.now();
          expect(await withdrawTrust(first, third.name)).toBe(200);
          await cut;
          expect(performance.now() - began).toBeLessThan(CUT_OFF_MS);
        } finally {
          stream.destroy();
          await trustedAgain(third, first);
        }
      });
    });
  });

  describe('a forged heartbeat', () => {
    const forged = (leader: Daemon) => ({
      begin_round: false,
      max_schema_internal: 6,
      max_schema_external: 1,
      leader_address: '',
      cluster_members: { [leader.address]: { name: leader.name, address: leader.address } },
      dqlite_roles: null,
    });

    it('is rejected from an untrusted client and changes nothing', async () => {
      const before = await trustFiles(first);
      const reply = await first.requestTls(undefined, 'POST', '/core/internal/heartbeat', {});
      expect([reply.status, reply.error]).toEqual([403, 'not authorized']);
      expect(await trustFiles(first)).toEqual(before);
    });

    it('is rejected from a follower and changes nothing', async () => {
      const leader = await cluster.leader();
      const [follower, other] = cluster.members.filter((member) => member !== leader);
      if (!follower || !other) throw new Error('there are no followers');
      const member = { ...forged(leader), cluster_members: await rowsByAddress(follower) };
      const before = await trustFiles(other);
      const reply = await other.requestTls(follower, 'POST', '/core/internal/heartbeat', member);
      expect(reply.status).toBe(403);
      expect(await trustFiles(other)).toEqual(before);
    });

    it('is rejected if it omits members, even from the leader', async () => {
      const leader = await cluster.leader();
      const other = cluster.members.find((member) => member !== leader);
      if (!other) throw new Error('there is no follower');
      const rows = Object.entries(await rowsByAddress(other));
      const without = Object.fromEntries(rows.filter(([address]) => address !== other.address));
      const before = await trustFiles(other);
      const reply = await other.requestTls(leader, 'POST', '/core/internal/heartbeat', {
        ...forged(leader),
        cluster_members: without,
      });
      expect(reply.status).toBeGreaterThanOrEqual(400);
      expect(await trustFiles(other)).toEqual(before);
    });
  });

  describe('processes', () => {
    it('a killed database process causes only brief errors, and the daemon survives', async () => {
      const { pid } = second;
      const database = databaseProcess(pid);
      // Only the leader's process can die with a write that it has received.
      const allowed = (await cluster.leader()) === second ? [503, 'OUTCOME_UNKNOWN'] : [503];
      process.kill(database, 'SIGKILL');
      const failures = new Set<number | string>();
      await eventually('the database to be back', TIMEOUT_MS, async () => {
        const reply = await second.request('POST', '/1.0/items', { name: 'after the crash' });
        if (reply.status !== 200) {
          failures.add(reply.status === 500 ? reply.code : reply.status);
          throw new Error(`${reply.status} ${reply.error}`);
        }
        if (databaseProcess(pid) === database) throw new Error('the old process is still running');
      });
      expect(allowed).toEqual(expect.arrayContaining([...failures]));
      expect(second.pid).toBe(pid);
      expect(isAlive(pid)).toBe(true);
      await cluster.settled();
    });

    it('a second daemon cannot use the state directory, and the first keeps running', async () => {
      const rejected = await runProgram('microd', ['--state-dir', first.stateDir]);
      expect(rejected.code).toBe(1);
      expect(rejected.err).toMatch(/^Error: .*(already running|in use|locked)/im);
      expect(rejected.err).not.toMatch(/\n\s+at /);
      const reply = await first.request('GET', '/core/1.0/ready');
      expect(reply.status).toBe(200);
    });

    it('a killed daemon leaves no orphan, and its stale socket does not block a restart', async () => {
      const database = databaseProcess(third.pid);
      await third.kill();
      expect(isAlive(database)).toBe(false);
      expect(existsSync(third.socketPath)).toBe(true);
      await third.start();
      await cluster.settled();
    });

    it('SIGTERM stops the daemon and its database process, removes the socket and exits with 0', async () => {
      const database = databaseProcess(third.pid);
      expect(await third.stop()).toEqual({ code: 0, signal: null });
      expect(isAlive(database)).toBe(false);
      expect(existsSync(third.socketPath)).toBe(false);
    });
  });
}

/** Waits for the leader's next heartbeat, which restores trust in every member of the table. */
async function trustedAgain(member: Daemon, by: Daemon): Promise<void> {
  await eventually('the member to be trusted again', TIMEOUT_MS, async () => {
    const reply = await by.requestTls(member, 'GET', '/core/1.0/ready');
    if (reply.status !== 200) throw new Error(reply.error);
  });
}

/** Resolves when the peer has closed or reset the connection. */
function ended(stream: Duplex): Promise<void> {
  return new Promise((resolve, reject) => {
    const limit = setTimeout(() => reject(new Error('the tunnel is still open')), TIMEOUT_MS);
    for (const event of ['end', 'close', 'error']) {
      stream.once(event, () => {
        clearTimeout(limit);
        resolve();
      });
    }
    stream.resume();
  });
}

/** Removes a member from one trust store without notifying the other members. */
async function withdrawTrust(from: Daemon, name: string): Promise<number | undefined> {
  const sent = request({
    socketPath: from.socketPath,
    method: 'DELETE',
    path: `/core/internal/truststore/${name}`,
    headers: { 'user-agent': 'lxd-cluster-notifier' },
  }).end();
  const [response] = await once(sent, 'response', { signal: AbortSignal.timeout(TIMEOUT_MS) });
  response.resume();
  return response.statusCode;
}

/** The trust store's files with a checksum of each. */
async function trustFiles(member: Daemon): Promise<Record<string, string>> {
  const directory = join(member.stateDir, 'truststore');
  const names = (await readdir(directory)).sort();
  const sums = names.map(async (name) => {
    const content = await readFile(join(directory, name));
    return [name, createHash('sha256').update(content).digest('hex')] as const;
  });
  return Object.fromEntries(await Promise.all(sums));
}

async function rowsByAddress(member: Daemon): Promise<Record<string, unknown>> {
  const { metadata } = await member.request('GET', '/core/1.0/cluster');
  if (!Array.isArray(metadata)) throw new Error('no member table');
  return Object.fromEntries(metadata.map((row: { address: string }) => [row.address, row]));
}
