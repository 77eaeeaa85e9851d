/**
 * Reads the three membership records of real daemons: the member table, the trust stores and the Raft configuration.
 */
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { DqliteConnection, dialTunnel } from '@microcluster/dqlite';
import { expect } from 'vitest';
import { z } from 'zod';
import type { Daemon } from '../support/daemon.js';
import { eventually } from '../support/eventually.js';
import { identityOf, leads, type MemberAt } from '../../scripts/demo/leader.mjs';
import { overSocket } from '../../scripts/demo/requests.mjs';

const TIMEOUT_MS = 120_000;
const QUERY_TIMEOUT_MS = 5_000;

const rows = z.array(z.object({ name: z.string(), address: z.string(), role: z.string() }));

/** Waits until the member table, the trust stores and the Raft configuration of all `members` list exactly `names`. */
export async function expectRecords(
  members: readonly MemberAt[],
  names: readonly string[],
): Promise<void> {
  const wanted = names.toSorted();
  await eventually(`the records to be ${wanted.join(', ')}`, TIMEOUT_MS, async () => {
    // Check the trust stores first: they converge last and are the cheapest to read.
    for (const member of members) {
      expect({ trusted: await trustedBy(member) }).toEqual({ trusted: wanted });
    }
    for (const member of members) {
      const table = await tableOf(member);
      expect({ table: table.map(({ name }) => name).toSorted() }).toEqual({ table: wanted });
    }
    const leader = await leaderOf(members);
    const nodes = await nodeAddresses(leader);
    const names = new Map((await tableOf(leader)).map(({ address, name }) => [address, name]));
    expect({ nodes: nodes.map((at) => names.get(at) ?? at).toSorted() }).toEqual({ nodes: wanted });
  });
}

/** Only the leader's Raft configuration is reliable. A spare has no log or a stale one, and may not know the leader. */
async function leaderOf(members: readonly MemberAt[]): Promise<MemberAt> {
  const leading = await Promise.all(members.map(leads));
  const leader = members.find((_, index) => leading[index]);
  if (leader === undefined) throw new Error('there is no leader');
  return leader;
}

async function tableOf(member: MemberAt): Promise<z.infer<typeof rows>> {
  const response = await overSocket(socketOf(member), 'GET', '/core/1.0/cluster');
  expect(response.error).toBe('');
  return rows.parse(response.metadata);
}

async function trustedBy({ stateDir }: MemberAt): Promise<string[]> {
  const files = await readdir(join(stateDir, 'truststore'));
  return files
    .filter((file) => file.endsWith('.yaml'))
    .map((file) => file.slice(0, -'.yaml'.length))
    .toSorted();
}

/** Waits until the daemon is ready and uninitialized. */
export async function isUninitialized(daemon: Daemon): Promise<void> {
  await eventually(`${daemon.name} to be uninitialised`, TIMEOUT_MS, async () => {
    const info = z
      .object({ ready: z.boolean(), address: z.string() })
      .parse((await daemon.request('GET', '/core/1.0')).metadata);
    expect(info).toMatchObject({ ready: false, address: '' });
    expect((await daemon.request('GET', '/core/1.0/cluster')).error).toBe(
      'Database is not yet initialized',
    );
    expect(await readdir(join(daemon.stateDir, 'truststore'))).toEqual([]);
    expect(await readdir(join(daemon.stateDir, 'database'))).toEqual([]);
  });
}

/** Addresses of the nodes in dqlite, as the node of `member` knows them. */
async function nodeAddresses(member: MemberAt): Promise<string[]> {
  const { identity, trusted } = await identityOf(member);
  const connection = await DqliteConnection.connect({
    dial: (address, signal) => dialTunnel({ address, identity, trusted, signal }),
    address: member.address,
    signal: AbortSignal.timeout(QUERY_TIMEOUT_MS),
  });
  try {
    const nodes = await connection.cluster({ deadlineMs: QUERY_TIMEOUT_MS });
    return nodes.map((node) => node.address);
  } finally {
    connection.close();
  }
}

function socketOf({ stateDir }: MemberAt): string {
  return join(stateDir, 'control.socket');
}
