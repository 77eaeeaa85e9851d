/** Real daemons on machines with little memory or disk space. Everything is removed when the test ends. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { SmallDisk } from '../../libs/dqlite/src/native/small-disk.fixture.js';
import { MIB, sql, WAIT } from '../disk/ballast.js';
import { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';
import { MemoryLimit } from '../support/memory-limit.js';

/** In MiB, for each member. Without a value, it has the machine's. */
export interface Size {
  readonly memory?: number;
  readonly disk?: number;
}

export const APPLICATION = join(import.meta.dirname, 'application.mjs');

/** Rows of about 4 kB. */
export const ROWS = {
  random: 'randomblob(4000)',
  compressible: `(SELECT json_group_array(json_object('device', 'sensor-' || (i + j) % 500, 'status', 'online',
    'temperature', abs(random() % 400) / 10.0, 'message', 'periodic reading within the configured thresholds'))
    FROM (SELECT i AS j FROM n LIMIT 30))`,
};

export const CREATE = 'CREATE TABLE t (id INTEGER PRIMARY KEY, body)';

export const insertRows = (count: number, row = ROWS.random) =>
  `WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${count})
    INSERT INTO t (body) SELECT ${row} FROM n`;

/** Prepares the daemons without starting them. */
export async function machines(sizes: readonly Size[], program?: string) {
  const limits = sizes.flatMap(({ memory }) =>
    memory === undefined ? [] : new MemoryLimit(memory),
  );
  const cluster = await DaemonCluster.prepare(sizes.length, { limits, program });
  const disks = sizes.flatMap(({ disk }, at) =>
    disk === undefined ? [] : new SmallDisk(cluster.member(at + 1).stateDir, disk),
  );
  onTestFinished(async ({ task }) => {
    if (task.result?.state === 'fail') {
      for (const member of cluster.members) console.log(await member.log(15));
    }
    for (const disk of disks) disk[Symbol.dispose]();
    await cluster.close();
    for (const limit of limits) await limit.remove();
  });
  return { cluster, limits };
}

/** Starts the members, and forms a cluster of them. */
export async function form(cluster: DaemonCluster, members: readonly Daemon[]): Promise<void> {
  await Promise.all(members.map((member) => member.start()));
  await members[0].bootstrap();
  for (const joiner of members.slice(1)) await cluster.join(joiner, members[0]);
}

/** Runs a statement that must succeed, and returns its first value. */
export async function valueOf(member: Daemon, query: string): Promise<unknown> {
  const response = await sql(member, query);
  expect(response).toMatchObject({ status: 200 });
  return (response.metadata as { Results: { rows?: unknown[][] }[] }).Results[0].rows?.[0]?.[0];
}

/** Repeats a statement until a guard rejects it, and returns the error. */
export async function untilRejected(member: Daemon, query: string): Promise<string | undefined> {
  for (let count = 0; count < 10_000; count += 1) {
    const response = await sql(member, query);
    if (response.status === 507) return response.error;
    expect(response).toMatchObject({ status: 200 });
  }
  throw new Error('The statement was never rejected');
}

export async function fill(member: Daemon, mebibytes: number): Promise<void> {
  await valueOf(member, CREATE);
  while ((await sizeOf(member)) < mebibytes) await valueOf(member, insertRows(1000));
}

/** The size of the database in MiB. */
export async function sizeOf(member: Daemon): Promise<number> {
  return Math.round(
    (Number(await valueOf(member, 'SELECT page_count FROM pragma_page_count')) * 4096) / MIB,
  );
}

export const logOf = (member: Daemon) => readFile(member.logFile, 'utf8');

export const untilLogged = (member: Daemon, event: RegExp) =>
  expect.poll(() => logOf(member), WAIT).toMatch(event);
