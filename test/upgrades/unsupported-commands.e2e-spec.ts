/** Commands that version 0.4 does not support, in a cluster with one member of each release. */
import { join } from 'node:path';
import { Microcluster } from '@microcluster/nest/client';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { DaemonCluster } from '../support/cluster.js';
import { builtRelease, hasCommit, VERSION_0_4 } from '../support/previous-release.js';

const BUILD_TIMEOUT_MS = 15 * 60_000;

describe.runIf(hasCommit(VERSION_0_4))('a member of version 0.4', () => {
  let cluster: DaemonCluster;

  beforeAll(async () => {
    const program = join(await builtRelease(VERSION_0_4), 'dist/microd/main.js');
    cluster = await DaemonCluster.prepare(2, { args: ['--services'] });
    cluster.member(2).nextProgram = program;
    await Promise.all(cluster.members.map((member) => member.start()));
    await cluster.member(1).bootstrap();
    await cluster.join(cluster.member(2));
  }, BUILD_TIMEOUT_MS);
  afterAll(() => cluster.close());

  it("runs a library's command, but neither forwards nor receives one with --target", async () => {
    const [current, previous] = [cluster.member(1), cluster.member(2)];
    await previous.control('locks', 'list');
    for (const [member, target] of [
      [previous, current],
      [current, previous],
    ] as const) {
      expect(await member.tryControl('locks', 'list', '--target', target.name)).toMatchObject({
        code: 1,
        out: '',
        err: expect.stringContaining('Go members and earlier releases'),
      });
    }
  });

  it('rejects a change of one server, and keeps its configuration', async () => {
    const previous = cluster.member(2);
    const before = await previous.file('daemon.yaml');
    await expect(
      new Microcluster(previous.stateDir).closeServer('additional-api'),
    ).rejects.toMatchObject({ status: 404 });
    expect((await previous.tryControl('cluster', 'open-server', 'additional-api')).err).toContain(
      'Upgrade it first',
    );
    expect(await previous.file('daemon.yaml')).toBe(before);
  });
});
