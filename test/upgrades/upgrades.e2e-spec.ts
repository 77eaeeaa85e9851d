/**
 * Edge cases of rolling upgrades, with each member in its own process. `test/tour` covers the basic case.
 *
 * Each test continues from the release of the previous one. `UPGRADE_MEMBERS=5 npm test -- upgrade` runs both on five
 * members.
 */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { z } from 'zod';
import type { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';
import { eventually } from '../support/eventually.js';
import { Client, entriesOf } from './client.js';
import {
  begin,
  exchange,
  failed,
  form,
  MEMBERS,
  online,
  prepare,
  restartAs,
  statusesAt,
  updatesAt,
  waiting,
} from './releases.js';

const TIMEOUT_MS = 120_000;
/** Read the whole log, so that later lines cannot hide the expected one. */
const ALL_LINES = 100_000;
/** Half the interval at which waiting members poll the versions. */
const AT_ONCE_MS = 15_000;

let cluster: DaemonCluster;
let members: readonly Daemon[];
let others: readonly Daemon[];
let first: Daemon;
let last: Daemon;

beforeAll(async () => {
  cluster = await prepare(MEMBERS + 1, '2');
  members = cluster.members.slice(0, MEMBERS);
  others = members.slice(0, -1);
  [first, last] = [cluster.member(1), cluster.member(MEMBERS)];
  await form(members);
});
afterAll(() => cluster.close());

/** Waits until any member logs the pattern. It is usually the last one to start, but a waiting member can be faster. */
async function logged(pattern: RegExp): Promise<void> {
  await eventually(`a member to log ${pattern.source}`, TIMEOUT_MS, async () => {
    const logs = await Promise.all(members.map((member) => member.log(ALL_LINES)));
    if (!logs.some((log) => pattern.test(log))) throw new Error(logs.join('\n'));
  });
}

describe('a joining member on another release', () => {
  it.each([
    ['schema version', { RELEASE: '3' }, /it has 3 application migrations.*the cluster has 2 /],
    ['API extensions', { RELEASE: '2', EXTENSIONS: 'more' }, /different number of extensions/],
  ])('is rejected for its %s before anything is stored', async (_what, environment, reason) => {
    const joiner = cluster.member(MEMBERS + 1);
    const before = await statusesAt(first);
    const issued = await first.request('POST', '/core/control/tokens', { name: joiner.name });
    const token = z.string().parse(issued.metadata);
    begin(joiner, environment);
    await online(joiner);
    const result = await joiner.tryJoin(token);
    expect(result.code).not.toBe(0);
    expect(result.err).toMatch(reason);
    expect(await statusesAt(first)).toEqual(before);
    const tokens = await first.request('GET', '/core/control/tokens');
    expect(tokens.text).toContain(joiner.name);
    await first.request('DELETE', `/core/1.0/tokens/${joiner.name}`);
    await joiner.stop();
  });
});

describe('a member that was offline during an upgrade', () => {
  let missed: readonly string[];

  it('is rejected on its old release, and blocks no other member', async () => {
    await restartAs(last, { RELEASE: '3' });
    await waiting(last, MEMBERS - 1);
    await last.kill();
    await exchange(others, { RELEASE: '3' });
    await Promise.all(others.map(online));
    const client = new Client(others, 'missed');
    await client.progress(50);
    await client.stop();
    missed = client.acknowledged;

    begin(last, { RELEASE: '2' });
    expect(await failed(last)).toContain("This node's version is behind, please upgrade");
    await restartAs(first, { RELEASE: '3' });
    await online(first);
  });

  it('restarts on the release that it had announced, and catches up', async () => {
    begin(last, { RELEASE: '3' });
    await online(last);
    expect((await entriesOf(last)).filter((name) => name.startsWith('missed'))).toEqual(missed);
    expect(await updatesAt(last)).toEqual(['1,2,3', 3]);
  });
});

describe('a migration', () => {
  it('that a power failure interrupts is applied completely at the next start', async () => {
    await exchange(members, { RELEASE: '4', PAUSE_UPDATE: '4', UPDATE_TRIAL: '0' });
    await logged(/update-paused/);
    await exchange(members, { RELEASE: '4' });
    await Promise.all(members.map(online));
    expect(await updatesAt(last)).toEqual(['1,2,3,4', 4]);
  });

  it('that fails changes nothing, is named in the error, and can be rolled back with a patch file', async () => {
    await exchange(members, { RELEASE: '5', BREAK_UPDATE: '5', UPDATE_TRIAL: '0' });
    await logged(/Failed to apply update 5: .*no such table: missing.*addColumn5/);

    await Promise.all(members.map((member) => member.kill()));
    for (const member of members) {
      await writeFile(
        join(member.stateDir, 'patch.global.sql'),
        'UPDATE core_cluster_members SET schema_external = 4;\n',
      );
      begin(member, { RELEASE: '4' });
    }
    await Promise.all(members.map(online));
    expect(await updatesAt(first)).toEqual(['1,2,3,4', 4]);
  });
});

describe('a lost member on the old release', () => {
  it('is removed by force while all others wait, and they come online immediately', async () => {
    await exchange(others, { RELEASE: '5' });
    for (const member of others) await waiting(member, 1);
    const rejectedWhileUp = await first.tryControl(
      'cluster',
      'remove',
      last.name,
      '--force',
      '--yes',
    );
    await last.kill();
    expect(rejectedWhileUp.err).toMatch(/is running; upgrade it, or stop its daemon/);
    const removedAt = await eventually('the removal', TIMEOUT_MS, async () => {
      const removed = await first.tryControl('cluster', 'remove', last.name, '--force', '--yes');
      if (removed.code !== 0) throw new Error(removed.err);
      return performance.now();
    });
    await Promise.all(others.map(online));
    expect(performance.now() - removedAt).toBeLessThan(AT_ONCE_MS);
    expect(Object.keys(await statusesAt(first))).toEqual(others.map(({ name }) => name));
    expect(await updatesAt(first)).toEqual(['1,2,3,4,5', 5]);
  });
});
