/** Real daemons form a cluster from a list of founders and a secret. The cases share the machines, and run in order. */
import { randomBytes } from 'node:crypto';
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { z } from 'zod';
import { DatagramReceiver } from '../../libs/dqlite/src/native/datagram.fixture.js';
import { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';
import { eventually } from '../support/eventually.js';
import { testProgram } from '../support/programs.js';
import { overTls } from '../../scripts/demo/requests.mjs';

const TIMEOUT_MS = 120_000;
const SECRET = randomBytes(32).toString('hex');
const NEXT_SECRET = randomBytes(32).toString('hex');

let cluster: DaemonCluster;
let [c1, c2, c3, c4]: Daemon[] = [];

beforeAll(async () => {
  cluster = await DaemonCluster.prepare(4, { program: testProgram('test/failpoints/microd') });
  [c1, c2, c3, c4] = cluster.members;
  for (const machine of cluster.members) {
    await writeSecrets(machine, SECRET);
    Object.assign(machine.nextEnvironment, {
      MICROCLUSTER_NAME: machine.name,
      MICROCLUSTER_FOUNDERS: listOf(c3, c1, c2),
      MICROCLUSTER_SECRET_FILE: `${machine.stateDir}.secret`,
    });
  }
});

afterAll(() => cluster.close());

/** The founder c2 has a host name. */
function listOf(...founders: Daemon[]): string {
  const addressOf = ({ name, address }: Daemon) =>
    name === 'c2' ? address.replace('127.0.0.1', 'localhost') : address;
  return founders.map((founder) => `${founder.name}=${addressOf(founder)}`).join(',');
}

function writeSecrets({ stateDir }: Daemon, ...lines: string[]): Promise<void> {
  return writeFile(`${stateDir}.secret`, lines.join('\n'), { mode: 0o600 });
}

/** Retries `check`, and adds the machine's log to a timeout. */
function until(machine: Daemon, what: string, check: () => Promise<void>): Promise<void> {
  return eventually(`${machine.name} ${what}`, TIMEOUT_MS, check).catch(async (cause: Error) => {
    throw new Error(`${cause.message}\n${await machine.log()}`, { cause });
  });
}

function untilWaiting(machine: Daemon, status: string): Promise<void> {
  return until(machine, 'to report its status', async () => {
    expect((await machine.request('GET', '/core/1.0/ready')).error).toContain(status);
  });
}

async function untilReady(...machines: Daemon[]): Promise<void> {
  for (const machine of machines) {
    await until(machine, 'to be ready', async () => {
      expect((await machine.request('GET', '/core/1.0/readyz')).error).toBe('');
    });
  }
}

/** Waits until the machine's report has exactly these findings about formation. */
function untilFindings(machine: Daemon, ...problems: string[]): Promise<void> {
  const report = z.object({ formation: z.array(z.object({ problem: z.string() })).default([]) });
  return until(machine, 'to report its findings', async () => {
    const { metadata } = await machine.request('GET', '/core/internal/report');
    expect(report.parse(metadata).formation).toEqual(
      problems.map((problem) => ({ problem: expect.stringContaining(problem) })),
    );
  });
}

async function loseDisk(machine: Daemon): Promise<void> {
  await machine.kill();
  await rm(machine.stateDir, { recursive: true });
}

/** Waits until the machine has killed itself at its failpoint. */
async function untilCrashed(machine: Daemon): Promise<void> {
  expect(await machine.exit()).toEqual({ code: null, signal: 'SIGKILL' });
  await machine.gone();
}

const names = async (via: Daemon) => (await cluster.table(via)).map(({ name }) => name);

it('a founder that is alone is live, and says everywhere whom it waits for', async () => {
  using manager = new DatagramReceiver(join(cluster.directory, 'notify'));
  c3.nextEnvironment['NOTIFY_SOCKET'] = manager.address;
  c3.spawn();
  delete c3.nextEnvironment['NOTIFY_SOCKET'];
  const status = `c1 at ${c1.address} is unreachable (nothing listens there)`;
  await untilWaiting(c3, status);

  const results = await Promise.all([
    c3.tryControl('cluster', 'list'),
    c3.tryControl('doctor', '--format', 'json'),
  ]);
  expect(results).toMatchObject([
    { code: 1, err: expect.stringContaining(status) },
    { code: 2, out: expect.stringContaining(status) },
  ]);
  expect(JSON.parse(results[1].out)).toHaveLength(1);
  // On a slow machine, the timeout can expire before the first response.
  await until(c3, 'to explain the timeout of waitready', async () => {
    expect((await c3.tryControl('waitready', '--timeout', '1')).err).toContain(status);
  });
  expect((await c3.request('GET', '/core/1.0/readyz')).error).toContain(status);
  const received: string[] = [];
  await until(c3, 'to notify the service manager', async () => {
    received.push(...manager.take());
    expect(received).toEqual(expect.arrayContaining(['READY=1', expect.stringContaining(status)]));
  });
  expect((await c3.log(1_000)).split(status)).toHaveLength(2);
});

it('its address serves only the probes and formation', async () => {
  const statusOf = async (method: string, path: string, body?: unknown) =>
    (await overTls(c3.address, { rejectUnauthorized: false }, method, path, body)).status;
  expect(await statusOf('GET', '/core/1.0/livez')).toBe(200);
  expect(await statusOf('GET', '/core/1.0/readyz')).toBe(503);
  expect(await statusOf('POST', '/core/internal/formation', { sealed: [''] })).toBe(403);
  expect(await statusOf('POST', '/core/internal/formation', { sealed: 1 })).toBe(400);
  for (const path of ['/core/1.0', '/core/1.0/cluster', '/core/control/sql', '/1.0/items']) {
    expect({ path, status: await statusOf('GET', path) }).toEqual({ path, status: 404 });
  }
});

it('a wrong secret and a different list prevent formation', async () => {
  await writeSecrets(c2, NEXT_SECRET);
  c1.nextEnvironment['MICROCLUSTER_FOUNDERS'] = listOf(c1, c3);
  c1.spawn();
  c2.spawn();
  await untilWaiting(c3, `c1 has a different list of founders (${listOf(c1, c3)}); c2 at`);
  await untilWaiting(c3, 'has a different secret');
  await untilWaiting(c1, 'c3 has a different list of founders');
  expect((await c1.request('GET', '/core/1.0')).metadata).toMatchObject({ ready: false });
  await c1.kill();
  c1.nextEnvironment['MICROCLUSTER_FOUNDERS'] = listOf(c1, c2, c3);
  await writeSecrets(c2, `\uFEFF  ${SECRET.toUpperCase()} \r\n`);
});

it('the founders form one cluster, despite crashes during the bootstrap and a join', async () => {
  await writeFile(`${c1.stateDir}.failpoint`, 'bootstrap:row-written');
  await writeFile(`${c3.stateDir}.failpoint`, 'join:database-opened');
  c1.spawn();
  await untilCrashed(c1);
  c1.spawn();
  await untilCrashed(c3);
  await untilWaiting(c1, `c3 at ${c3.address} is unreachable`);
  expect((await c1.request('GET', '/core/1.0/readyz')).error).toContain('of 3 members');
  c3.spawn();
  await untilReady(c1, c2, c3);
  await cluster.until(
    'three voters',
    (rows) => rows.filter((it) => it.role === 'voter').length === 3,
  );
  expect((await c2.control('doctor')).trim()).toBe('Nothing is wrong with 3 members.');
});

it('a fourth machine joins in join-only mode, with the new one of two secrets', async () => {
  await writeSecrets(c2, SECRET, NEXT_SECRET);
  await writeSecrets(c4, NEXT_SECRET);
  Object.assign(c4.nextEnvironment, {
    MICROCLUSTER_JOIN_ONLY: 'true',
    MICROCLUSTER_ADDRESS: c4.address,
  });
  c4.spawn();
  await untilReady(c4);
  expect(await names(c1)).toEqual(['c1', 'c2', 'c3', 'c4']);
  await untilFindings(
    c4,
    `c1 at ${c1.address} has a different`,
    `c3 at ${c3.address} has a different`,
  );
  for (const machine of [c1, c3]) await writeSecrets(machine, NEXT_SECRET, SECRET);
  await untilFindings(c4);
});

it('a removed member stays out, and can still join with a token', async () => {
  await c1.control('cluster', 'remove', 'c4', '--yes');
  await untilWaiting(c4, 'run "microctl formation admit c4" on a member');
  await untilFindings(c1, 'A removed member knows the secret');
  expect(await names(c1)).not.toContain('c4');
  await c4.joinByCommand(await c1.issueToken('c4'));
  await untilReady(c4);
  expect(await names(c1)).toContain('c4');
});

it('a member that was removed by force while it was down stays out', async () => {
  await c4.kill();
  expect((await c1.request('DELETE', '/core/1.0/cluster/c4?force=1')).error).toBe('');
  c4.spawn();
  await untilWaiting(c4, 'c4 was removed from the cluster');
  expect(await names(c1)).toEqual(['c1', 'c2', 'c3']);
});

it('the first founder does not bootstrap again after it loses its disk', async () => {
  await loseDisk(c1);
  c1.spawn();
  await untilWaiting(c1, 'run "microctl cluster remove c1 --force" and then');
  expect((await c2.tryControl('formation', 'admit', 'c1')).err).toContain('"c1" is a member');
  await c2.control('cluster', 'remove', 'c1', '--force', '--yes');
  await untilWaiting(c1, 'c1 was removed from the cluster');
  await c2.control('formation', 'admit', 'c1');
  await untilReady(c1);
  expect(await names(c1)).toEqual(['c1', 'c2', 'c3']);
});

it('the doctor reports a second cluster', async () => {
  await loseDisk(c1);
  c1.nextEnvironment['MICROCLUSTER_FOUNDERS'] = listOf(c1);
  c1.spawn();
  await untilReady(c1);
  await untilFindings(c2, 'There are two clusters', 'A removed member knows the secret');
  const { code, out } = await c2.tryControl('doctor', '--format', 'json');
  expect(code).toBe(2);
  expect(JSON.parse(out)).toContainEqual(
    expect.objectContaining({ severity: 'critical', check: 'formation' }),
  );
});

it('a removed member joins another cluster only after a reset', async () => {
  await Promise.all([c2.kill(), c3.kill()]);
  await untilWaiting(c4, 'run "microctl formation reset" here');
  expect((await c1.request('DELETE', '/core/control/formation')).status).toBe(409);
  await c4.control('formation', 'reset', '--yes');
  await untilReady(c4);
  expect(await names(c4)).toEqual(['c1', 'c4']);
});

it('no log contains a secret', async () => {
  const logs = await Promise.all(cluster.members.map((machine) => machine.log(100_000)));
  expect(logs.join('')).toContain('formation-completed');
  expect(logs.join('')).not.toMatch(new RegExp(`${SECRET}|${NEXT_SECRET}`, 'i'));
});
