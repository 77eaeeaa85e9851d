/** Members that can run a different release of the same application at each start. */
import { spawn } from 'node:child_process';
import { expect } from 'vitest';
import { z } from 'zod';
import { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';
import { eventually } from '../support/eventually.js';
import { testProgram } from '../support/programs.js';

/** The size of the cluster in upgrade tests. */
export const MEMBERS = Number(process.env['UPGRADE_MEMBERS'] ?? 3);
const TIMEOUT_MS = 120_000;
const PROGRAM = testProgram('test/upgrades/application');

const statuses = z.array(z.object({ name: z.string(), status: z.string() }));
const batches = z.object({ Results: z.array(z.object({ rows: z.array(z.array(z.unknown())) })) });

/** Creates `count` members of a release without starting them. */
export function prepare(count: number, release: string): Promise<DaemonCluster> {
  return DaemonCluster.prepare(count, { program: PROGRAM, env: { RELEASE: release } });
}

/** Starts the members, forms a cluster, and waits until all have a role. */
export async function form(members: readonly Daemon[]): Promise<void> {
  const [first, ...joiners] = members;
  if (first === undefined) throw new Error('there are no members');
  await Promise.all(members.map((member) => member.start()));
  await first.bootstrap();
  for (const joiner of joiners) await joiner.join(await first.issueToken(joiner.name));
  await eventually('all members to have a role', TIMEOUT_MS, async () => {
    expect(new Set(Object.values(await statusesAt(first)))).toEqual(new Set(['ONLINE']));
  });
}

/** Stops a member and starts it with other settings, without waiting for it. */
export async function restartAs(
  member: Daemon,
  environment: Readonly<Record<string, string>>,
): Promise<void> {
  await member.stop();
  begin(member, environment);
}

/** Starts a member with other settings, without waiting for it. */
export function begin(member: Daemon, environment: Readonly<Record<string, string>>): void {
  for (const name of Object.keys(member.nextEnvironment)) delete member.nextEnvironment[name];
  Object.assign(member.nextEnvironment, environment);
  member.spawn();
}

/** Kills the members at once and restarts them with other settings. */
export async function exchange(
  members: readonly Daemon[],
  environment: Readonly<Record<string, string>>,
): Promise<void> {
  await Promise.all(members.map((member) => member.kill()));
  for (const member of members) begin(member, environment);
}

/** Runs a release's migration dry run on the data of a member that runs another release. */
export function tryUpdates(
  member: Daemon,
  environment: Readonly<Record<string, string>>,
): Promise<{ readonly code: number | null; readonly out: string; readonly err: string }> {
  const env = { ...process.env, ...environment, MICROCLUSTER_TRY_UPDATES: '1' };
  const program = spawn(process.execPath, [PROGRAM, '--state-dir', member.stateDir], {
    env,
    timeout: TIMEOUT_MS,
  });
  let [out, err] = ['', ''];
  program.stdout.setEncoding('utf8').on('data', (text: string) => (out += text));
  program.stderr.setEncoding('utf8').on('data', (text: string) => (err += text));
  return new Promise((resolve, reject) => {
    program.once('error', reject);
    program.once('close', (code) => resolve({ code, out, err }));
  });
}

/** Waits until the process exits with code 1, and returns its log. */
export async function failed(member: Daemon): Promise<string> {
  expect(await member.exit()).toEqual({ code: 1, signal: null });
  await member.gone();
  return member.log();
}

/** Waits until the member reports that it is waiting for `count` others to upgrade. */
export async function waiting(member: Daemon, count: number): Promise<void> {
  await eventually(`${member.name} to wait for ${count} others`, TIMEOUT_MS, async () => {
    const response = await member.request('GET', '/1.0/entries');
    expect({ status: response.status, error: response.error }).toEqual({
      status: 503,
      error: `Database is waiting for an upgrade: ${count} cluster members have not yet received the update`,
    });
  });
}

/** Waits until the daemon has finished starting. */
export async function online(member: Daemon): Promise<void> {
  await eventually(`${member.name} to be ready`, TIMEOUT_MS, async () => {
    const response = await member.request('GET', '/core/1.0/ready');
    if (response.status !== 200) throw new Error(`${response.error}\n${await member.log()}`);
  });
}

/** The status of each member, as the given member reports it. */
export async function statusesAt(via: Daemon): Promise<Record<string, string>> {
  const response = await via.request('GET', '/core/1.0/cluster');
  if (response.status !== 200) throw new Error(response.error);
  return Object.fromEntries(statuses.parse(response.metadata).map((row) => [row.name, row.status]));
}

/** The applied migrations: the recorded versions, and the number of rows that the migrations inserted. */
export async function updatesAt(via: Daemon): Promise<unknown> {
  const response = await via.request('POST', '/core/internal/sql', {
    query:
      'SELECT group_concat(version) FROM (SELECT version FROM schemas WHERE type = 1 ORDER BY version); SELECT count(*) FROM updates',
  });
  if (response.status !== 200) throw new Error(response.error);
  return batches.parse(response.metadata).Results.map(({ rows }) => rows[0]?.[0]);
}
