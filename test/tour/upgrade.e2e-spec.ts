/** The basic case of a rolling upgrade. `test/upgrades` covers the others. */
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { MicroclusterClient, type StreamedEvent } from '@microcluster/nest/client';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';
import { eventually } from '../support/eventually.js';
import { Client, entriesOf } from '../upgrades/client.js';
import {
  form,
  MEMBERS,
  online,
  prepare,
  restartAs,
  statusesAt,
  updatesAt,
  waiting,
} from '../upgrades/releases.js';

const TIMEOUT_MS = 120_000;

let cluster: DaemonCluster;
let members: readonly Daemon[];
let first: Daemon;
let last: Daemon;
/** The file to which the last member's update program writes its parent's pid. */
let updateRuns: string;

beforeAll(async () => {
  cluster = await prepare(MEMBERS, '1');
  ({ members } = cluster);
  [first, last] = [cluster.member(1), cluster.member(MEMBERS)];
  updateRuns = join(cluster.directory, 'update-runs');
  const updateProgram = join(cluster.directory, 'update.sh');
  await writeFile(updateProgram, `#!/bin/sh\necho "$PPID $#" >> '${updateRuns}'\n`, {
    mode: 0o755,
  });
  last.nextEnvironment['SCHEMA_UPDATE'] = updateProgram;
  await form(members);
});
afterAll(() => cluster.close());

/** The events that a member has reported since it started. */
async function reportedBy(member: Daemon): Promise<StreamedEvent[]> {
  const client = new MicroclusterClient({ socketPath: member.socketPath });
  const events: StreamedEvent[] = [];
  try {
    // An event id from another process makes the daemon replay all events that it has retained.
    for await (const event of client.events({
      lastEventId: 'of-another-process',
      signal: AbortSignal.timeout(TIMEOUT_MS),
    })) {
      events.push(event);
      if (event.type === 'schema-upgraded' && event.member === member.name) return events;
    }
    throw new Error(`the event stream of ${member.name} closed: ${JSON.stringify(events)}`);
  } finally {
    await client.close();
  }
}

describe(`${MEMBERS} members, upgraded one at a time`, () => {
  it(
    'wait for the last member, while members on the old release accept every write',
    async () => {
      const client = new Client(members, 'rolling');
      try {
        for (const [at, member] of members.slice(0, -1).entries()) {
          await client.progress(5);
          await restartAs(member, { RELEASE: '2' });
          await waiting(member, MEMBERS - at - 1);
        }
        await client.progress(20);
        // In a large cluster, a waiting member learns of the others' upgrades only with its next check.
        if (process.env['MICROCLUSTER_TEST_SIZE_THRESHOLD']) await waiting(first, 1);

        const needs = Object.fromEntries(
          members.map(({ name }) => [name, name === last.name ? 'NEEDS UPGRADE' : 'UPGRADING']),
        );
        expect(await statusesAt(first)).toEqual(needs);
        expect(await first.control('cluster', 'list')).toMatch(
          new RegExp(`${last.name}.*NEEDS UPGRADE`),
        );
        const { out: findings } = await first.tryControl('doctor');
        expect(findings).toContain(`The upgrade is waiting for ${last.name}`);
        expect(findings).not.toContain('critical');
        await eventually('the log to name it', TIMEOUT_MS, async () => {
          expect(await first.log(1_000)).toContain(`"blockedBy":["${last.name}"]`);
        });
        expect(await statusesAt(last)).toMatchObject({
          [first.name]: 'UNREACHABLE',
          [last.name]: 'ONLINE',
        });
        expect(await updatesAt(last)).toEqual(['1', 1]);
        await eventually(
          'the member that is behind to run its update program',
          TIMEOUT_MS,
          async () => {
            expect(await readFile(updateRuns, 'utf8')).toContain(`${last.pid} 0\n`);
          },
        );

        await restartAs(last, { RELEASE: '2' });
        await Promise.all(members.map(online));
        await client.progress(20);
      } finally {
        await client.stop();
      }
      expect(client.failures).toEqual([]);
      for (const member of members) {
        expect(await entriesOf(member)).toEqual(client.acknowledged);
        expect(await updatesAt(member)).toEqual(['1,2', 2]);
        expect(await reportedBy(member)).toContainEqual(
          expect.objectContaining({
            type: 'schema-upgraded',
            member: member.name,
            from: { internal: 6, external: 1 },
            to: { internal: 6, external: 2 },
          }),
        );
      }
    },
    TIMEOUT_MS * MEMBERS,
  );
});
