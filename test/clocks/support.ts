/** A cluster whose members have their own wall clocks. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { generateKeyPair } from '../../libs/microcluster/src/state/certificates/generate.js';
import { FaultCluster } from '../faults/cluster/fault-cluster.js';
import type { Member } from '../faults/cluster/member.js';

export const DAY = 86_400;
export const YEAR = 365 * DAY;

/** The cluster is closed when the test finishes. */
export async function formCluster(members: number, witness?: number): Promise<FaultCluster> {
  const options = { members, spares: 0, network: 'loopback', log: () => undefined } as const;
  const cluster = await FaultCluster.form({ ...options, witness });
  onTestFinished(() => cluster.close());
  if (cluster.clocks.whyUnavailable !== undefined) throw new Error(cluster.clocks.whyUnavailable);
  return cluster;
}

/** Sets the clocks of `members` to the machine's time plus `seconds`. */
export async function setClocks(
  cluster: FaultCluster,
  members: readonly Member[],
  seconds: number,
): Promise<void> {
  for (const { host } of members) await cluster.clocks.step(host, seconds);
}

export function secondsUntil(date: string): number {
  return Math.round((Date.parse(date) - Date.now()) / 1_000);
}

/** Writes a key pair like those that earlier releases generate. @returns the paths of the certificate and the key */
export async function writeExpiringPair(
  cluster: FaultCluster,
  name: string,
  validDays = 3_650,
): Promise<string[]> {
  const { certificate, privateKey } = await generateKeyPair({ commonName: name, validDays });
  const files = ['crt', 'key'].map((type) => join(cluster.directory, `${name}.${type}`));
  await writeFile(files[0] ?? '', certificate);
  await writeFile(files[1] ?? '', privateKey, { mode: 0o600 });
  return files;
}

/** Gives the cluster and its members the ten-year certificates of earlier releases. */
export async function useTenYearCertificates(cluster: FaultCluster): Promise<void> {
  for (const { name, daemon } of cluster.members)
    await daemon.control('certificates', 'renew', ...(await writeExpiringPair(cluster, name)));
  const files = await writeExpiringPair(cluster, 'shared');
  await cluster.members[0]?.daemon.control('certificates', 'set', 'cluster', ...files);
}

/** The doctor's findings, each as one line with its repair. */
export async function findingsAt({ daemon }: Member): Promise<string[]> {
  const { out } = await daemon.tryControl('doctor', '--format', 'json');
  return JSON.parse(out).map(({ problem, repair }) => `${problem}. ${repair}`);
}
