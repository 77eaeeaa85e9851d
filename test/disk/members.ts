/** Observes the members of a cluster whose disks a test damages. */
import { join } from 'node:path';
import { expect } from 'vitest';
import type { Daemon } from '../support/daemon.js';
import { Writer } from '../support/writer.js';

export const databaseOf = ({ stateDir }: Daemon): string => join(stateDir, 'database');

export const nodeOf = (member: Daemon): Promise<string> => member.file('database/info.yaml');

/** The status of `readyz`, or 0 if the daemon does not respond. */
export const readinessOf = (member: Daemon): Promise<number> =>
  member.request('GET', '/core/1.0/readyz').then(
    ({ status }) => status,
    () => 0,
  );

/** The doctor's output, on one line. */
export async function diagnosisOf(member: Daemon): Promise<string> {
  return (await member.tryControl('doctor', '--format', 'json')).out.replaceAll(/\s+/g, ' ');
}

/** Writes at least `count` items, named `<prefix>-0` and so on, and returns the acknowledged names. */
export async function write(member: Daemon, prefix: string, count: number): Promise<string[]> {
  const writer = new Writer(member, prefix);
  await writer.progress(count).finally(() => writer.stop());
  return writer.acknowledged;
}

export async function expectEqualCopies(member: Daemon): Promise<void> {
  const { code, out, err } = await member.tryControl('database', 'verify');
  expect(code, out + err).toBe(0);
}

/** The roles in the Raft configuration, in the order of `members`. The member table can be a heartbeat old. */
export async function rolesOf(via: Daemon, members: readonly Daemon[]): Promise<unknown[]> {
  const { metadata } = await via.request('GET', '/core/internal/report');
  const { nodes } = metadata as { nodes: { address: string; role: string }[] };
  return members.map(({ address }) => nodes.find((node) => node.address === address)?.role);
}

/** Waits until all members are ready voters. */
export async function untilHealthy(members: readonly Daemon[]): Promise<void> {
  for (const member of members) {
    await expect.poll(() => readinessOf(member), { message: member.name }).toBe(200);
    await expect.poll(() => rolesOf(member, members)).toEqual(members.map(() => 'voter'));
  }
}
