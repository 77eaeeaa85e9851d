/**
 * Unauthenticated clients flood the leader's network listener and control socket. Writes and heartbeats must continue,
 * no election may occur, and the leader must release all resources afterwards.
 */
import { stat } from 'node:fs/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { z } from 'zod';
import { generateKeyPair } from '../../libs/microcluster/src/state/certificates/generate.js';
import { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';
import { eventually } from '../support/eventually.js';
import { Load } from '../support/load.js';
import { raftTerm } from '../support/raft-term.js';
import { overSocket, overTls } from '../../scripts/demo/requests.mjs';
import { descriptorLimit, resourcesOf, type Resources } from './resources.js';
import { placeOf, FloodClients } from './flood-clients.js';

const TIMEOUT_MS = 120_000;
/** The default of `maxUntrustedConnections`. */
const KEPT = 1_024;
/** Twice that limit, if this process may open that many descriptors. */
const HALF_OPEN = Math.min(2_000, descriptorLimit() - 500);
/** Tolerance for the descriptors of the members' own connections. */
const OWN_DESCRIPTORS = 40;
/** Tolerance in bytes for pages that the heap keeps after it has grown. */
const KEPT_MEMORY = 150 * 1024 * 1024;
/** Tolerance in bytes for unrelated log lines. */
const KEPT_LOG = 4_096;
/** Writes that must succeed while a flood lasts. */
const WRITES = 10;

const HEADERS_WITHOUT_END = 'GET /core/1.0 HTTP/1.1\r\nHost: x\r\nX-Slow: ';
const BODY_WITHOUT_END =
  'POST /core/internal/cluster HTTP/1.1\r\nHost: x\r\nContent-Length: 100000\r\n\r\n{"name":"';
/** A TLS record header that announces a ClientHello of 512 bytes, which never arrives. */
const HALF_HELLO = Buffer.from([0x16, 3, 1, 2, 0, 1, 0, 1, 0xfc, 3, 3]);
const LARGE_BODY = 'x'.repeat(5 * 1024 * 1024);

const heartbeats = z.array(z.object({ name: z.string(), last_heartbeat: z.coerce.date() }));

describe('a leader under a flood of unauthenticated clients', () => {
  let cluster: DaemonCluster;
  let leader: Daemon;
  let before: Resources;
  let term: bigint;
  let load: Load;

  beforeAll(async () => {
    cluster = await DaemonCluster.form(3);
    await cluster.settled();
    leader = await cluster.leader();
    const other = cluster.members.find((member) => member !== leader);
    if (other === undefined) throw new Error('there is no follower');
    // On a busy machine, a writer's handshake can be the oldest and be evicted, so the writers retry it.
    load = await Load.on(leader, other, 2, 'repeat');
    await written(WRITES);
    before = resourcesOf(leader.pid);
    term = raftTerm(leader.stateDir);
  });
  afterAll(async () => {
    await load?.end();
    await cluster?.close();
  });

  /** Waits until `count` more writes were acknowledged. */
  async function written(count: number): Promise<void> {
    const wanted = load.successes + count;
    await eventually(`${count} writes`, TIMEOUT_MS, () => {
      if (load.successes < wanted) throw new Error(`${wanted - load.successes} are missing`);
    });
  }

  /** Waits for writes, and for heartbeats of all members that came after this call. */
  async function staysAvailable(): Promise<void> {
    const since = new Date();
    await written(WRITES);
    await eventually('heartbeats of all members', TIMEOUT_MS, async () => {
      const { metadata } = await leader.request('GET', '/core/1.0/cluster');
      const late = heartbeats.parse(metadata).filter((row) => row.last_heartbeat <= since);
      if (late.length > 0) throw new Error(`none of ${late.map(({ name }) => name).join(', ')}`);
    });
  }

  /** Waits until the daemon has closed the flood's descriptors. */
  async function descriptorsAreReleased(): Promise<void> {
    await eventually('the descriptors to be closed', TIMEOUT_MS, () => {
      const { descriptors } = resourcesOf(leader.pid);
      const excess = descriptors - before.descriptors;
      if (excess > OWN_DESCRIPTORS) throw new Error(`${excess} more than before are open`);
    });
  }

  it('stays available while headers and bodies never finish', async () => {
    using clients = new FloodClients();
    for (let count = 0; count < 50; count += 1) {
      const path = leader.socketPath;
      for (const bytes of [HEADERS_WITHOUT_END, BODY_WITHOUT_END]) {
        clients.drip(await clients.secure(leader.address, bytes), 'x');
        clients.drip(await clients.plain({ path }, bytes), 'x');
      }
    }
    // On a busy machine, the first connections have already hit the header timeout.
    expect(clients.open).toBeGreaterThanOrEqual(100);

    await staysAvailable();

    clients.leave();
    await descriptorsAreReleased();
  });

  it('stays available while oversized bodies arrive', async () => {
    const onNetwork = { path: '/core/internal/cluster', tls: { rejectUnauthorized: false } };
    const responses = Promise.all(
      Array.from({ length: 20 }, async (_, at) => {
        const response =
          at % 2 === 0
            ? await overTls(leader.address, onNetwork.tls, 'POST', onNetwork.path, LARGE_BODY)
            : await overSocket(leader.socketPath, 'POST', '/core/control/tokens', LARGE_BODY);
        return response.status;
      }),
    );

    await staysAvailable();

    expect(new Set(await responses)).toEqual(new Set([413]));
    await descriptorsAreReleased();
  });

  it('stays available, with a bounded number of connections, while handshakes never start or finish', async () => {
    expect(HALF_OPEN).toBeGreaterThan(KEPT);
    using clients = new FloodClients();
    for (let count = 0; count < HALF_OPEN; count += 1) {
      await clients.plain(placeOf(leader.address), count % 2 === 0 ? '' : HALF_HELLO);
    }
    const { descriptors } = resourcesOf(leader.pid);
    expect(descriptors - before.descriptors).toBeLessThan(KEPT + OWN_DESCRIPTORS);

    await staysAvailable();

    clients.leave();
    await descriptorsAreReleased();
  });

  it('stays available while unauthenticated clients send allowed and forbidden requests', async () => {
    const { metadata } = await leader.request('GET', '/core/1.0/cluster');
    const [member] = z.array(z.looseObject({})).parse(metadata);
    const { certificate } = await generateKeyPair({ commonName: 'c9' });
    const joiner = { ...member, name: 'c9', address: '127.0.0.1:9', certificate, secret: 'ab' };
    const requests: readonly (readonly [method: string, path: string, body?: unknown])[] = [
      ['GET', '/core/1.0'],
      ['GET', '/core/1.0/cluster'],
      ['POST', '/core/internal/cluster', joiner],
      ['POST', '/core/internal/cluster', { ...joiner, certificate: 'x' }],
      ['POST', '/core/internal/heartbeat', { begin_round: true, leader_address: leader.address }],
      ['POST', '/1.0/items', { name: 'untrusted' }],
    ];
    const logged = (await stat(leader.logFile)).size;
    const over = new AbortController();
    const statuses = new Set<number>();
    const sendRequests = async (first: number) => {
      for (let at = first; !over.signal.aborted; at += 1) {
        const [method, path, body] = requests[at % requests.length] ?? ['GET', '/core/1.0'];
        const tls = { rejectUnauthorized: false };
        const { status } = await overTls(leader.address, tls, method, path, body);
        statuses.add(status);
      }
    };
    const flood = Array.from({ length: 16 }, (_, at) => sendRequests(at));

    try {
      await staysAvailable();
    } finally {
      over.abort();
      await Promise.all(flood);
    }
    expect([...statuses].toSorted()).toEqual([200, 400, 403, 404]);
    // Unauthenticated clients must not be able to fill the disk with log lines.
    expect((await stat(leader.logFile)).size - logged).toBeLessThan(KEPT_LOG);
    await descriptorsAreReleased();
  });

  it('acknowledged every write without an election, and released its memory', async () => {
    const outcomes = await load.end();

    expect(outcomes.filter(({ kind }) => kind !== 'responded')).toEqual([]);
    expect(
      new Set(outcomes.map((outcome) => outcome.kind === 'responded' && outcome.status)),
    ).toEqual(new Set([200]));
    expect(raftTerm(leader.stateDir)).toBe(term);
    await cluster.settled();
    expect(resourcesOf(leader.pid).memory - before.memory).toBeLessThan(KEPT_MEMORY);
  });
});
