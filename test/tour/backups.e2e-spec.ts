/** The default backups of a cluster, and its stored settings. The cases run in order. */
import { once } from 'node:events';
import { readdir, readFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';

const SETTINGS = '/core/control/backups/settings';
const STORED = '/core/control/backups/stored';
const ACCESS_KEY = { access_key_id: 'PRIVATEID', secret_access_key: 'private-secret' };
const WAIT = { timeout: 60_000 };

let cluster: DaemonCluster;
let c1: Daemon, c2: Daemon, c3: Daemon;
/** The credentials of each request to the S3 server, which rejects them all. */
const signers: string[] = [];
const s3Server = createServer(({ headers }, response) => {
  signers.push(/Credential=(\w+)/.exec(headers.authorization ?? '')?.[1] ?? '');
  response.writeHead(403).end('<Error><Code>AccessDenied</Code></Error>');
});

const call = async (member: Daemon, ...request: Parameters<Daemon['request']>) => {
  const response = await member.request(...request);
  expect(response).toMatchObject({ status: 200 });
  return response.metadata;
};
const notes = async () =>
  /(\w+)\./.exec(await c1.control('sql', "SELECT text || '.' AS t FROM notes"))?.[1];
const restore = (member: Daemon, location: string) =>
  member.request('POST', `/core/control/restore?${new URLSearchParams({ location })}`);
const filesOf = ({ stateDir }: Daemon) =>
  readdir(join(stateDir, 'automatic-backups')).catch(() => []);

beforeAll(async () => {
  await once(s3Server.listen(0, '127.0.0.1'), 'listening');
  cluster = await DaemonCluster.form(3, { env: { MICROCLUSTER_BACKUP_AUTOMATIC: '' } });
  [c1, c2, c3] = cluster.members;
});
afterAll(async () => {
  s3Server.close();
  await cluster.close();
});

it('keeps a backup on each voter, and says that none is elsewhere', async () => {
  const members = async () =>
    (await call(c2, 'GET', STORED)).backups.map(({ member }) => member).toSorted();
  await expect.poll(members, WAIT).toEqual(['c1', 'c2', 'c3']);
  expect(await c1.control('doctor')).toContain("All backups are on the cluster's own machines");
});

it("restores another member's backup, and undoes that", async () => {
  await c1.control('sql', "CREATE TABLE notes (text); INSERT INTO notes VALUES ('old')");
  const [{ location }] = (await call(c3, 'POST', STORED)).backups;
  await c1.control('sql', "UPDATE notes SET text = 'new'");

  const { err } = await c1.tryControl('restore', location, '--yes');
  expect(await notes()).toBe('old');

  const [, undo] = /To undo this, restore (\S+)/.exec(err) ?? [];
  expect(await restore(c2, undo)).toMatchObject({ status: 200 });
  expect(await notes()).toBe('new');
});

it.each([
  'member://c1/../cluster.key',
  'member://c2/cluster.key',
  'member://c9/a',
  '/etc/hostname',
  '',
])('sends no file for the location "%s"', async (location) => {
  const path = `/core/control/backups/file?${new URLSearchParams({ location })}`;
  expect(await c1.request('GET', path)).toMatchObject({ status: 404 });
});

it.each([
  [{ time: '25:00' }, 'write it as HH:MM'],
  [{ time_zone: 'Mars' }, 'use a name such as Europe/Berlin'],
  [{ keep: 0 }, 'from 1 to 10,000'],
  [{ recipients: [`age1${'q'.repeat(58)}`] }, 'not a valid age public key'],
  [{ s3: { url: 's3://backups', ...ACCESS_KEY } }, 'the cluster needs a key'],
  [{ s3: { url: 's3://backups' } }, 'S3 needs an access key'],
  [{ s3: { url: 's3://backups', access_key_id: 'a' } }, 'enter both'],
])('rejects the settings %j', async (change, message) => {
  const response = await c1.request('PATCH', SETTINGS, change);
  expect(response).toMatchObject({ status: 400, error: expect.stringContaining(message) });
  expect(await call(c2, 'GET', SETTINGS)).toMatchObject({ time: null, keep: 7, s3: null });
});

it('stores the settings for all members, and reveals the access key nowhere', async () => {
  const s3 = { url: 's3://backups/notes', endpoint: `http://127.0.0.1:${s3Server.address().port}` };
  const recipients = [await identityToRecipient(await generateX25519Identity())];
  await call(c3, 'PATCH', SETTINGS, {
    time: '2:30',
    keep: 2,
    recipients,
    s3: { ...s3, ...ACCESS_KEY },
  });

  const settings = await call(c2, 'GET', SETTINGS);
  expect(settings).toEqual({
    time: '02:30',
    time_zone: 'UTC',
    keep: 2,
    recipients,
    s3,
    overrides: [],
  });
  const [backup, support] = ['now.mcb', 'support.tar.gz'].map((name) =>
    join(cluster.directory, name),
  );
  await c3.control('backup', backup);
  await c3.control('support', support);
  const revealed = [
    await c3.control('sql', '.dump'),
    JSON.stringify([await call(c3, 'GET', '/core/control/backups'), await call(c3, 'GET', STORED)]),
    await readFile(backup, 'latin1'),
    gunzipSync(await readFile(support)).toString('latin1'),
    await c3.control('audit'),
    await c3.log(10_000),
  ];
  expect(revealed.join('').match(/PRIVATEID|private-secret/)).toBeNull();
  expect((await c3.request('GET', '/core/internal/backups/sealing-key')).status).toBe(404);
  const elsewhere = { s3: { ...s3, endpoint: `${s3.endpoint}/other` } };
  expect((await c3.request('PATCH', SETTINGS, elsewhere)).error).toContain(
    'The endpoint has changed',
  );
});

it('displaces only backups with the same reason, and stores one while S3 fails', async () => {
  for (let count = 0; count < 3; count += 1)
    expect((await call(c2, 'POST', STORED)).failures).toEqual([
      expect.stringContaining('AccessDenied'),
    ]);
  expect(await c2.tryControl('backups', 'list')).toMatchObject({
    code: 1,
    out: expect.stringContaining('member://c1/'),
  });
  const reasons = (await filesOf(c2)).map((name) => /(?:manual|restore)?\.mcb/.exec(name)?.[0]);
  expect(reasons).toEqual(['.mcb', 'restore.mcb', 'manual.mcb', 'manual.mcb']);
});

it('wipes the backups of a removed member, and keeps the access key that it has stored', async () => {
  await c1.control('cluster', 'remove', 'c3', '--yes');
  await expect.poll(() => filesOf(c3), WAIT).toEqual([]);
  await expect.poll(() => readdir(c3.stateDir), WAIT).not.toContain('backups.seal');

  signers.length = 0;
  expect((await c1.request('POST', '/core/control/backups/test', {})).error).toContain(
    'AccessDenied',
  );
  expect(signers).toContain('PRIVATEID');
});
