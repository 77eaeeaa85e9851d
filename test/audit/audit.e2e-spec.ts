/** The audit log of three real members. The cases run in order, on one cluster. */
import { chmod, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { freeAddress } from '@microcluster/dqlite/free-address';
import { Microcluster, type AuditPage } from '@microcluster/nest/client';
import { afterAll, beforeAll, expect, it } from 'vitest';
import {
  dialPlain,
  requestText,
} from '../../libs/microcluster/src/http/listeners/raw-client.fixture.js';
import { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';

const WAIT = { timeout: 60_000 };

let cluster: DaemonCluster;

beforeAll(async () => {
  cluster = await DaemonCluster.prepare(3);
  for (const member of cluster.members) {
    member.nextArguments.push('--management-address', `http://${await freeAddress()}`);
  }
  await Promise.all(cluster.members.map((member) => member.start()));
  await cluster.member(1).bootstrap();
  for (const joiner of cluster.members.slice(1)) await cluster.join(joiner);
  await cluster.settled();
});
afterAll(() => cluster.close());

/** One line for each entry, newest first, after a line that says whether the log is complete. */
async function auditLog(member: Daemon): Promise<string[]> {
  const { metadata } = await member.request('GET', '/core/1.0/audit');
  const { entries, complete } = metadata as AuditPage;
  return [
    complete ? 'complete' : 'incomplete',
    ...entries.map((it) => [it.member, it.action, it.target, it.outcome].filter(Boolean).join(' ')),
  ];
}

it('records the changes on the control socket that have no scope, and local repairs', async () => {
  const c1 = cluster.member(1);
  await c1.request('DELETE', '/core/internal/truststore/unknown');
  await c1.request('POST', '/core/internal/hooks/post-remove?target=c2', {});
  const tunnel = await dialPlain({ path: c1.socketPath });
  tunnel.resume().end(requestText('POST', '/core/internal/database', { Upgrade: 'dqlite' }));
  await chmod(join(c1.stateDir, 'server.key'), 0o644);
  const link = join(cluster.directory, 'link');
  await symlink(c1.stateDir, link);
  await new Microcluster(link).repair({ kind: 'restrict-key', path: join(link, 'server.key') });

  await expect
    .poll(() => auditLog(cluster.member(3)), WAIT)
    .toEqual(
      expect.arrayContaining([
        expect.stringContaining('cluster.bootstrap c1 succeeded'),
        expect.stringContaining('cluster.join c2 succeeded'),
        'c1 trust.remove unknown failed',
        'c1 hook.run post-remove succeeded',
        'c1 database.connect succeeded',
        expect.stringMatching(/^c1 doctor.repair .*server.key.* succeeded$/),
      ]),
    );
});

it('shows the changes of every member, and a restore does not rewind it', async () => {
  const backup = join(cluster.directory, 'backup');
  await cluster.member(1).control('backup', backup);
  await cluster.member(2).issueToken('after-backup');
  await expect
    .poll(() => auditLog(cluster.member(3)), WAIT)
    .toContain('c2 join-token.create after-backup succeeded');

  await cluster.member(1).control('restore', backup, '--yes');

  await expect
    .poll(async () => (await auditLog(cluster.member(3))).slice(0, 4), WAIT)
    .toEqual([
      'complete',
      'c1 backup.restore succeeded',
      'c2 join-token.create after-backup succeeded',
      'c1 backup.download succeeded',
    ]);
});

it('keeps a change that is killed without a quorum, and delivers it after the restart', async () => {
  const [killed, ...others] = cluster.members as [Daemon, ...Daemon[]];
  const trace = 'c1 join-token.create interrupted unknown';
  await Promise.all(others.map((other) => other.kill()));
  const request = killed.issueToken('interrupted').catch(() => undefined);
  await expect.poll(() => killed.file('audit.json'), WAIT).toContain('interrupted');
  await killed.kill();
  await request;

  killed.spawn();
  await expect
    .poll(async () => (await auditLog(killed)).slice(0, 3), WAIT)
    .toEqual(['incomplete', trace, 'c1 backup.restore succeeded']);
  await Promise.all(others.map((other) => other.start()));

  await expect.poll(() => auditLog(cluster.member(2)), WAIT).toContain(trace);
});

it('outlives a member that removes itself', async () => {
  await cluster.settled();

  const { status, error } = await cluster.member(2).request('DELETE', '/core/1.0/cluster/c2');

  expect(status, error).toBe(200);
  await expect
    .poll(() => auditLog(cluster.member(3)), WAIT)
    .toEqual(
      expect.arrayContaining([
        expect.stringMatching(/^c2 member\.remove c2 (unknown|succeeded)$/),
        'c2 join-token.create after-backup succeeded',
      ]),
    );
});
