/**
 * Scheduled backups to S3 on real daemons, configured only by variables: from the first upload to a restore after all
 * machines are lost. The cases run in order.
 */
import { readFile, readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { z } from 'zod';
import { ciTool } from '../support/ci-tool.js';
import { DaemonCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';
import { eventually } from '../support/eventually.js';
import { runFile, runProgram } from '../support/programs.js';
import { SeaweedFs } from '../support/seaweedfs.js';
import { storageCases } from './storage-cases.js';

const [weed = '', age = '', keygen = ''] = await Promise.all(
  ['weed', 'age', 'age-keygen'].map(ciTool),
);
const URL = 's3://backups/notes';
const NOTE = 'a note that only the key reveals';
/** The machine's own AWS settings must not reach the programs. */
const NO_AWS = Object.fromEntries(
  Object.keys(process.env).flatMap((name) => (name.startsWith('AWS_') ? [[name, '']] : [])),
);
const listing = z.array(z.object({ location: z.string(), owner: z.string() }));

// All cases share one server, because a new one delays uploads for up to 15 s.
let server: SeaweedFs;
beforeAll(async () => {
  if (weed) server = await SeaweedFs.start(weed);
});
afterAll(() => server?.[Symbol.asyncDispose]());

describe.skipIf(!weed || !age)('backups in S3', () => {
  let cluster: DaemonCluster;
  /** The machine that replaces the cluster. Its folder also holds the keys. */
  let spare: DaemonCluster;
  let env: Record<string, string>;
  let recipient: string;
  /** The URL of the first cluster's backups. */
  let folder: string;
  const file = (name: string): string => join(spare.directory, name);

  function writeCredentials(secret: string): Promise<void> {
    const lines = ['[default]', `aws_access_key_id = ${server.credentials.accessKeyId}`];
    return writeFile(
      file('credentials'),
      [...lines, `aws_secret_access_key = ${secret}`].join('\n'),
    );
  }

  /** Waits for a backup that began after this call, and returns the member that took it. */
  async function nextBackup(members: readonly Daemon[]): Promise<string | undefined> {
    const began = Date.now();
    const takers = async (): Promise<Daemon[]> => {
      const logs = await Promise.all(members.map((member) => member.log(1_000)));
      return members.filter((_, at) =>
        [...(logs[at] ?? '').matchAll(/backup-taken.*backup-(\S+T\d\d)(\d\d)(\d\d)Z/g)].some(
          ([, hour, minute, second]) => Date.parse(`${hour}:${minute}:${second}Z`) > began,
        ),
      );
    };
    await expect.poll(takers).not.toEqual([]);
    return (await takers())[0]?.name;
  }

  async function notesOf(member: Daemon): Promise<string> {
    const query = 'SELECT text FROM notes';
    return JSON.stringify(await member.request('POST', '/core/internal/sql', { query }));
  }

  beforeAll(async () => {
    spare = await DaemonCluster.prepare(1, { args: ['--verbose'] });
    for (const name of ['key', 'other-key']) await runFile(keygen, ['-o', file(name)]);
    recipient = /age1\w+/.exec(await readFile(file('key'), 'utf8'))?.[0] ?? '';
    await writeCredentials(server.credentials.secretAccessKey);
    env = {
      ...NO_AWS,
      MICROCLUSTER_BACKUP_S3_URL: URL,
      MICROCLUSTER_BACKUP_S3_ENDPOINT: server.endpoint,
      MICROCLUSTER_BACKUP_S3_CREDENTIALS_FILE: file('credentials'),
      MICROCLUSTER_BACKUP_RECIPIENTS: recipient,
      MICROCLUSTER_BACKUP_INTERVAL: '1s',
      MICROCLUSTER_BACKUP_KEEP: '2',
    };
    cluster = await DaemonCluster.form(3, { env, args: ['--verbose'] });
    await cluster
      .member(1)
      .control('sql', `CREATE TABLE notes (text); INSERT INTO notes VALUES ('${NOTE}')`);
  });

  afterAll(async () => {
    await cluster?.close();
    await spare?.close();
  });

  it('are taken by the leader, and continue under one ID after it is killed', async () => {
    await cluster.settled();
    const leader = await cluster.leader();
    expect(await nextBackup(cluster.members)).toBe(leader.name);
    const [key = ''] = await server.keys('notes/');
    folder = `${URL}/${key.split('/')[1]}`;
    await server.request('PUT', `notes/${key.split('/')[1]}/readme`, Buffer.from('not a backup'));

    await leader.kill();
    const others = cluster.members.filter((member) => member !== leader);
    await nextBackup(others);
    await expect.poll(() => server.keys('notes/')).toHaveLength(3);
    const keys = await server.keys('notes/');
    expect(keys.filter((other) => !`s3://backups/${other}`.startsWith(`${folder}/`))).toEqual([]);
    expect(keys.at(-1)).toMatch(/readme$/);
  });

  it("are listed with the daemon's settings", async () => {
    const { stateDir } = await cluster.leader();
    const argv = ['--state-dir', stateDir, 'backups', 'list', '--endpoint', server.endpoint];
    const { out, err } = await runProgram('microctl', argv, { ...process.env, ...NO_AWS });
    expect(out, err).toMatch(/\(this cluster\).*\.mcb\.age/);
    expect(out).not.toContain('readme');
  });

  it('report wrong credentials in the doctor, the metrics and the events, and then recover', async () => {
    const leader = await cluster.leader();
    await writeCredentials('a-wrong-secret');
    await expect
      .poll(() => leader.request('GET', '/core/control/backups').then(JSON.stringify))
      .toContain('SignatureDoesNotMatch');
    const doctor = await leader.tryControl('doctor', '--format', 'json');
    expect(doctor.out).toMatch(/Scheduled backups fail on c\d.*403 SignatureDoesNotMatch/);
    const support = JSON.stringify(await leader.request('GET', '/core/internal/support'));
    expect(support).toContain('microcluster_backup_failing{destination=\\"s3\\"} 1');
    expect(support).toContain('"type":"backup-failed"');
    const shown = [doctor.out, support, await leader.log(1_000)].join();
    for (const secret of ['a-wrong-secret', ...Object.values(server.credentials)]) {
      expect(shown).not.toContain(secret);
    }

    await writeCredentials(server.credentials.secretAccessKey);
    await nextBackup(cluster.members);
    await expect
      .poll(() => leader.request('GET', '/core/internal/support').then(JSON.stringify))
      .toContain('"type":"backup-recovered"');
  });

  describe('after all machines are lost', () => {
    let member: Daemon;
    let before: string[];

    beforeAll(async () => {
      await cluster.close();
      before = await server.keys('notes/');
      member = spare.member(1);
      Object.assign(member.nextEnvironment, env, { MICROCLUSTER_BACKUP_DIRECTORY: file('local') });
      await member.start();
      await member.bootstrap();
      await member.control('sql', `CREATE TABLE notes (text); INSERT INTO notes VALUES ('new')`);
      await eventually('a backup of the new cluster', 60_000, async () => {
        if ((await server.keys('notes/')).length === before.length) throw new Error('none yet');
      });
      const newest = before.findLast((key) => key.endsWith('.age')) ?? '';
      await writeFile(file('download.age'), await server.request('GET', newest));
    });

    it('can be decrypted with the age program', async () => {
      expect(await readFile(file('download.age'), 'latin1')).not.toContain(NOTE);
      await runFile(age, ['-d', '-i', file('key'), '-o', file('plain.mcb'), file('download.age')]);
      expect(await readFile(file('plain.mcb'), 'latin1')).toContain(NOTE);
    });

    it('change nothing with an ambiguous location, a wrong key or a truncated object', async () => {
      const whole = await readFile(file('download.age'));
      await server.request('PUT', 'cut.age', whole.subarray(0, -1));
      const attempts = [
        [['--latest', '-i', file('key')], `has backups of 2 clusters`],
        [[folder, '--latest', '-i', file('other-key')], 'was not encrypted for this identity'],
        [['s3://backups/cut.age', '-i', file('key')], 'it was truncated or modified'],
      ] as const;
      for (const [args, error] of attempts) {
        const result = await member.tryControl('restore', '--yes', ...args);
        expect(result).toMatchObject({ code: 1, err: expect.stringContaining(error) });
      }
      expect(await notesOf(member)).toContain('"new"');
    });

    it("restore the latest backup, and the new cluster keeps the old one's backups", async () => {
      await member.control('restore', folder, '--latest', '--identity', file('key'), '--yes');
      expect(await notesOf(member)).toContain(NOTE);
      await nextBackup([member]);
      expect(await server.keys('notes/')).toEqual(expect.arrayContaining(before));
      const listed = listing.parse(
        JSON.parse(await member.control('backups', 'list', URL, '-f', 'json')),
      );
      expect(new Set(listed.map(({ owner }) => owner)).size).toBe(2);
    });

    it('restore a file that the age program has encrypted', async () => {
      await member.control('sql', 'DELETE FROM notes');
      await runFile(age, ['--armor', '-r', recipient, '-o', file('armored'), file('plain.mcb')]);
      await member.control('restore', file('armored'), '-i', file('key'), '--yes');
      expect(await notesOf(member)).toContain(NOTE);
    });

    it('verify the encrypted backups of a directory without a state directory', async () => {
      await member.stop();
      expect(await readdir(file('local'))).toEqual(
        Array(2).fill(expect.stringMatching(/\.mcb\.age$/)),
      );
      const argv = ['backups', 'verify', file('local'), '--latest', '-i', file('key')];
      const { out, err } = await runProgram('microctl', argv, {});
      expect(out, err).toMatch(/created on c1.*\n.*\.mcb\.age is intact\n$/);
    });
  });
});

describe.skipIf(!weed)('the S3 storage', () => {
  storageCases(() => server);
});
