/** `microctl support` on one cluster, from before its bootstrap until its daemons are down. The cases run in order. */
import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { appendFile, mkdtemp, readdir, readFile, stat, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { MicroclusterClient } from '@microcluster/nest/client';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { freeAddresses } from '../support/addresses.js';
import { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';
import { eventually } from '../support/eventually.js';
import { testProgram } from '../support/programs.js';

const random = (bytes = 12): string => randomBytes(bytes).toString('hex');
const ARCHIVE_PATH = '/core/1.0/support-archive';
const PLANTED = {
  customer: random(),
  row: random(),
  initConfig: random(),
  formationSecret: random(32),
  accessKeyId: random(),
  secretAccessKey: random(),
  sessionToken: random(),
};
/** The planted values, and the keys and tokens that the cluster generates. */
const secrets = [...Object.values(PLANTED), 'PRIVATE KEY'];
/** Rejects every request, and repeats its headers in the error, as S3 servers repeat the access key. */
const bucket = createServer(({ headers }, response) => {
  const message = JSON.stringify(headers);
  response
    .writeHead(403)
    .end(`<Error><Code>AccessDenied</Code><Message>${message}</Message></Error>`);
});
let cluster: DaemonCluster;
let c1: Daemon;
let c2: Daemon;
let management: string;

beforeAll(async () => {
  await once(bucket.listen(0, '127.0.0.1'), 'listening');
  cluster = await DaemonCluster.prepare(2, {
    program: testProgram('test/cli/support-application'),
    env: {
      TEST_CUSTOMER: PLANTED.customer,
      MICROCLUSTER_BACKUP_S3_URL: 's3://backups',
      MICROCLUSTER_BACKUP_S3_ENDPOINT: `http://127.0.0.1:${Object(bucket.address()).port}`,
      MICROCLUSTER_BACKUP_RECIPIENTS:
        'age1z9gxwq83guuw46flghzefy7jvqn4xnhas64h54rhx7lj7vnh6fls7xytx5',
      MICROCLUSTER_BACKUP_INTERVAL: '1s',
      AWS_ACCESS_KEY_ID: PLANTED.accessKeyId,
      AWS_SECRET_ACCESS_KEY: PLANTED.secretAccessKey,
      AWS_SESSION_TOKEN: PLANTED.sessionToken,
    },
  });
  [c1, c2] = [cluster.member(1), cluster.member(2)];
  management = `http://${await freeAddresses(1)}`;
  c2.nextArguments.push('--management-address', management);
  const secretFile = join(cluster.directory, 'secret');
  await writeFile(secretFile, PLANTED.formationSecret, { mode: 0o600 });
  for (const { name, nextEnvironment } of cluster.members) {
    Object.assign(nextEnvironment, {
      MICROCLUSTER_NAME: name,
      MICROCLUSTER_FOUNDERS: `c1=${c1.address},c2=${c2.address}`,
      MICROCLUSTER_SECRET_FILE: secretFile,
      // The test bootstraps the cluster itself, with an init configuration.
      MICROCLUSTER_JOIN_ONLY: 'true',
    });
  }
  // A daemon with founders is not ready until it is in a cluster.
  c1.spawn();
  await eventually('c1 to look for a cluster', 120_000, async () => {
    const { error } = await c1.request('GET', '/core/1.0/ready');
    if (!error.includes('join-only')) throw new Error(error);
  });
});

afterAll(async () => {
  bucket.close().closeAllConnections();
  await cluster?.close();
});

/** Runs the command, or stores a downloaded archive. Unpacks it with `tar`, and searches it for secrets. */
async function archiveOf(
  source: Daemon | Buffer,
): Promise<{ files: Record<string, string>; missing: string[] }> {
  const folder = await mkdtemp(join(cluster.directory, 'archive-'));
  const file = join(folder, 'support.tar.gz');
  const printed = Buffer.isBuffer(source)
    ? await writeFile(file, source, { mode: 0o600 })
    : await source.control('support', file);
  expect(printed).toBe(Buffer.isBuffer(source) ? undefined : `${file}\n`);
  expect((await stat(file)).mode & 0o777).toBe(0o600);
  expect(await readdir(folder)).toEqual(['support.tar.gz']);
  await promisify(execFile)('tar', ['-xzf', file, '-C', folder]);
  const read = (name: string): Promise<string> => readFile(join(folder, 'support', name), 'utf8');
  const index: { files: string[]; missing: { item: string }[] } = JSON.parse(
    await read('index.json'),
  );
  const listed = await promisify(execFile)('tar', ['-tzf', file]);
  const names = [...index.files, 'index.json'].toSorted();
  expect(listed.stdout.trim().split('\n')).toEqual(names.map((name) => `support/${name}`));
  const files = Object.fromEntries(
    await Promise.all(names.map(async (name) => [name, await read(name)])),
  );
  const everything = Object.entries(files).join();
  expect(secrets.filter((secret) => everything.includes(secret))).toEqual([]);
  return { files, missing: index.missing.map(({ item }) => item) };
}

async function download({ stateDir }: Daemon): Promise<{ status: number; bytes: Buffer }> {
  const client = new MicroclusterClient({ socketPath: join(stateDir, 'control.socket') });
  try {
    const { status, body } = await client.raw('GET', ARCHIVE_PATH, { timeoutMs: 0 });
    return { status, bytes: await buffer(body) };
  } finally {
    await client.close();
  }
}

it('describes a daemon that is not in a cluster', async () => {
  const { files, missing } = await archiveOf(c1);
  expect(files['doctor.json']).toContain('"check": "formation"');
  expect(files['daemon/report.json']).toContain('"version": "7.1.0"');
  expect(files['daemon/metrics.txt']).toContain('microcluster_database_open 0');
  expect(missing).toContain('member-table.json');
  const downloaded = await archiveOf((await download(c1)).bytes);
  expect(Object.keys(downloaded.files)).toEqual(Object.keys(files));
});

it('collects from all members, and leaves out secrets and application data', async () => {
  await c1.control(
    'init',
    c1.name,
    c1.address,
    '--bootstrap',
    '--config',
    `key=${PLANTED.initConfig}`,
  );
  await c2.start();
  const token = await c1.issueToken('c3');
  secrets.push(token, JSON.parse(Buffer.from(token, 'base64').toString()).secret);
  for (const key of [c1.file('server.key'), c1.file('cluster.key'), c2.file('server.key')]) {
    secrets.push((await key).split('\n')[2] ?? '');
  }
  await writeFile(join(c1.stateDir, `${PLANTED.customer}.pdf`), PLANTED.row);
  await c1.control('sql', `CREATE TABLE notes (text); INSERT INTO notes VALUES ('${PLANTED.row}')`);
  const report = (): Promise<string> =>
    c2.request('GET', '/core/internal/report').then(JSON.stringify);
  await expect.poll(report).toContain('403 AccessDenied');
  expect(await report()).toContain(PLANTED.customer);

  const { files, missing } = await archiveOf(c1);
  expect(missing).toEqual([]);
  expect(JSON.parse(files['versions.json'] ?? '')).toMatchObject([
    { name: 'c1', application: '7.1.0' },
    { name: 'c2', application: '7.1.0' },
  ]);
  expect(files['doctor.json']).toMatch(/Scheduled backups fail on c2[^]*"check": "billing"/);
  expect(files['members/c1/events.jsonl']).toContain('"type":"member-joined"');
  expect(files['members/c2/events.jsonl']).toContain('"feature":"billing","name":"checked"}');
  expect(files['members/c2/metrics.txt']).toContain(
    'microcluster_backup_failing{destination="s3"} 1',
  );
  expect(files['members/c2/metrics.txt']).toMatch(
    /^nodejs_heap_space_size_used_bytes\{space="old"\}/m,
  );
  expect(files['members/c2/details.json']).toContain(process.versions.node);
});

it('lets a browser download the same archive with a ticket, and audits that', async () => {
  const token = await c2.control('api-tokens', 'create', 'supporter', '--scopes', 'daemon');
  const issued = await fetch(`${management}/core/1.0/tickets`, {
    method: 'POST',
    headers: { authorization: `Bearer ${token.trim()}` },
    body: JSON.stringify({ path: ARCHIVE_PATH }),
  });
  const { ticket } = (await issued.json()).metadata;
  secrets.push(token.trim(), ticket);
  const response = await fetch(`${management}${ARCHIVE_PATH}?${new URLSearchParams({ ticket })}`);
  expect(response.headers.get('content-disposition')).toMatch(
    /^attachment; filename="support-[\dTZ-]+\.tar\.gz"$/,
  );
  const { files, missing } = await archiveOf(Buffer.from(await response.arrayBuffer()));
  expect(missing).toEqual([]);
  expect(Object.keys(files)).toEqual(Object.keys((await archiveOf(c2)).files));
  expect(files['update.json']).toContain('cannot install an update file');
  expect(await c2.control('audit', '--actor', 'supporter')).toContain('support.download');
});

it('works without a quorum, and says which member is down', async () => {
  await c1.kill();
  const { files, missing } = await archiveOf(c2);
  expect(missing).toContain('members/c1');
  expect(files['members/c2/metrics.txt']).toContain('microcluster_has_leader 0');
  expect(files['doctor.json']).toContain('"check": "quorum"');
});

it('collects one download at a time, also without a quorum', async () => {
  const responses = await Promise.all([download(c2), download(c2)]);
  const [served, refused] = responses.toSorted((a, b) => a.status - b.status);
  expect([served.status, refused.status]).toEqual([200, 409]);
  expect((await archiveOf(served.bytes)).missing).toContain('members/c1');
});

it('describes the state directory of a stopped daemon, even with keys in the wrong files', async () => {
  await c2.kill();
  const key = await c1.file('server.key');
  for (const name of ['server.crt', 'truststore/c2.yaml', 'database/info.yaml']) {
    await appendFile(join(c1.stateDir, name), key);
  }
  const { files, missing } = await archiveOf(c1);
  expect(files['doctor.json']).toContain('The local daemon does not respond');
  expect(JSON.parse(files['state-directory/member.json'] ?? '')).toMatchObject({ name: 'c1' });
  expect(files['state-directory/files.json']).toContain('"name": "server.key"');
  expect(files['state-directory/trust-store.json']).toMatch(/"invalid_files": \[\s+"c2.yaml"/);
  expect(missing).toContain('members/c1');
});

it('overwrites a file only with --yes, and never a directory', async () => {
  const file = join(cluster.directory, 'notes.txt');
  await writeFile(file, 'mine');
  expect((await c1.tryControl('support', file)).err).toContain('--yes');
  expect(await readFile(file, 'utf8')).toBe('mine');
  expect((await c1.tryControl('support', cluster.directory, '--yes')).err).toContain(
    'not a regular file',
  );
});
