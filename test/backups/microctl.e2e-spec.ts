/** `microctl backups` on one cluster that starts without any backup settings. The cases run in order. */
import { readFile, readdir, stat, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { Microcluster, type ClusterBackups } from '@microcluster/nest/client';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { z } from 'zod';
import { run } from '../../libs/cli/src/program.js';
import { recordingTerminal } from '../../libs/cli/src/terminal.fixture.js';
import { freeAddresses } from '../support/addresses.js';
import { ciTool } from '../support/ci-tool.js';
import { DaemonCluster } from '../support/cluster.js';
import { runFile, runProgram, type ProgramResult } from '../support/programs.js';
import { SeaweedFs } from '../support/seaweedfs.js';

const [weed = '', age = ''] = await Promise.all(['weed', 'age'].map(ciTool));
const URL = 's3://backups/notes';
const listing = z.array(
  z.strictObject({
    time: z.iso.datetime({ precision: 0 }),
    location: z.string(),
    owner: z.string(),
    size: z.number(),
    encrypted: z.boolean(),
    member: z.string().nullable(),
    reason: z.string(),
  }),
);

const failure = (text: string) => ({ code: 1, err: expect.stringContaining(text) });

function outOf({ code, out, err }: ProgramResult): string {
  expect(code, err).toBe(0);
  return out.trim();
}

describe.skipIf(!weed || !age)('microctl backups', () => {
  let server: SeaweedFs;
  let cluster: DaemonCluster;
  let remoteFlags: string[];
  /** The location of a backup on c2. */
  let onSecond: string;
  /** The location of a backup in S3. */
  let inS3: string;

  const file = (name: string): string => join(cluster.directory, name);
  /** Runs on c1 with no other variables than `env`, so the machine's own AWS settings do not apply. */
  const local = (argv: string[], env: NodeJS.ProcessEnv = {}) =>
    runProgram('microctl', ['--state-dir', cluster.member(1).stateDir, ...argv], env);
  const remote = (argv: string[], token = 'admin') =>
    runProgram('microctl', [...remoteFlags, '--api-token-file', file(token), ...argv], {});
  const stored = async (): Promise<unknown> =>
    JSON.parse(outOf(await local(['backups', 'settings', '-f', 'json'])));
  const setNote = (text: string) =>
    cluster.member(1).control('sql', `UPDATE notes SET text = '${text}'`);
  const note = () => cluster.member(1).control('sql', 'SELECT text FROM notes');

  /** Waits for the scheduled backup under `prefix`, and for a later second than that of any backup, which names have. */
  async function untilNextIsNewest(prefix: string): Promise<void> {
    await expect
      .poll(async () => {
        const { metadata } = await cluster.member(1).request('GET', '/core/control/backups/stored');
        const { backups } = metadata as ClusterBackups;
        return (
          backups.some(
            ({ location, reason }) => location.startsWith(prefix) && reason === 'scheduled',
          ) && backups.every(({ time }) => Date.parse(time) + 1_000 <= Date.now())
        );
      })
      .toBe(true);
  }

  beforeAll(async () => {
    const [address = ''] = await freeAddresses(1);
    cluster = await DaemonCluster.prepare(3, { env: { MICROCLUSTER_BACKUP_AUTOMATIC: '1' } });
    const first = cluster.member(1);
    first.nextArguments.push('--management-address', address);
    cluster.member(3).nextEnvironment['MICROCLUSTER_BACKUP_KEEP'] = '9';
    await Promise.all(cluster.members.map((member) => member.start()));
    await first.bootstrap();
    for (const joiner of cluster.members.slice(1)) await cluster.join(joiner);
    await cluster.settled();
    server = await SeaweedFs.start(weed);
    await first.control('sql', "CREATE TABLE notes (text); INSERT INTO notes VALUES ('first')");
    remoteFlags = ['--url', address, '--ca-file', join(first.stateDir, 'management.crt')];
    for (const scopes of ['admin', 'backup', 'status']) {
      await writeFile(
        file(scopes),
        await first.control('api-tokens', 'create', scopes, '--scopes', scopes),
      );
    }
  });

  afterAll(async () => {
    await cluster?.close();
    await server?.[Symbol.asyncDispose]();
  });

  it("sets the time in this machine's zone, and names only the overrides that defeat a change", async () => {
    const timed = await local(['backups', 'set', '--time', '03:30'], { TZ: 'Asia/Tokyo' });
    expect(timed).toMatchObject({
      code: 0,
      out: expect.stringContaining('03:30 Asia/Tokyo'),
      err: '',
    });
    expect((await remote(['backups', 'set', '--keep', '12'])).err).toMatch(/^Warning: .*c3.*\n$/);
    outOf(await local(['backups', 'set', '--clear-time']));
    expect(await stored()).toMatchObject({ time: null, keep: 12, overrides: [{ member: 'c3' }] });
  });

  it.for([
    [[], 'Pass a setting'],
    [['--time', '25:00'], 'HH:MM'],
    [['--keep', 'all'], 'whole number'],
    [['--recipient', 'AGE-SECRET-KEY-1ABC'], 'private key'],
    [['--s3-url', URL], 'create-key'],
  ] as const)('rejects the change %j', async ([flags, error]) => {
    expect(await local(['backups', 'set', ...flags])).toMatchObject(failure(error));
  });

  it('takes a backup, and lists the backups of all members', async () => {
    onSecond = (await cluster.member(2).control('backups', 'take')).trim();
    expect(onSecond).toMatch(/^member:\/\/c2\/.*-manual\.mcb$/);
    const onFirst = outOf(await remote(['backups', 'take'], 'backup'));
    const manual = (result: ProgramResult) =>
      listing.parse(JSON.parse(outOf(result))).filter(({ reason }) => reason === 'manual');
    const here = manual(await local(['backups', 'list', '-f', 'json']));
    expect(here.find(({ member }) => member === 'c2')?.location).toBe(onSecond);
    const own = here.find(({ member }) => member === 'c1');
    expect(own?.location).toMatch(/^member:\/\/c1\//);
    const there = manual(await remote(['backups', 'list', '-f', 'json']));
    expect(there.map(({ location }) => location).toSorted()).toEqual([onFirst, onSecond]);
    expect(await remote(['backups', 'list'], 'status')).toMatchObject(failure('scope'));
  });

  it("restores the member's newest automatic backup, and one of another member", async () => {
    await untilNextIsNewest('member://c1/');
    await setNote('second');
    const newest = outOf(await local(['backups', 'take']));
    await setNote('lost');
    expect((await remote(['restore', '--latest', '--yes'])).err).toContain(`Using ${newest}`);
    expect((await local(['restore', '--latest', '--yes'])).err).toContain(`Using ${newest}`);
    expect(await note()).toContain('second');
    await new Microcluster(cluster.member(1).stateDir).restore(onSecond);
    expect(await note()).toContain('first');
  });

  it('downloads a backup privately, and overwrites nothing without --yes', async () => {
    const argv = ['backups', 'download', onSecond, file('saved')];
    await writeFile(file('saved'), 'mine');
    expect(await remote(argv)).toMatchObject(failure('--yes'));
    const missing = onSecond.replace(/-\d{4}-/, '-1999-');
    expect((await remote(['backups', 'download', missing, file('saved'), '-y'])).code).toBe(1);
    expect(await readFile(file('saved'), 'utf8')).toBe('mine');
    expect((await readdir(cluster.directory)).filter((name) => name.endsWith('.tmp'))).toEqual([]);
    for (const [args, error] of [
      [['member://c2', file('new')], 'not one backup'],
      [[onSecond, cluster.directory, '-y'], 'regular file'],
      [[onSecond, file('missing/new')], 'no directory'],
    ] as const) {
      expect(await local(['backups', 'download', ...args])).toMatchObject(failure(error));
    }
    outOf(await remote([...argv, '--yes']));
    expect((await stat(file('saved'))).mode & 0o777).toBe(0o600);
    expect(outOf(await local(['backups', 'verify', file('saved')]))).toContain('created on c2');
  });

  it('creates a key, and replaces neither a file nor a stored key by accident', async () => {
    const recipient = outOf(await local(['backups', 'create-key', file('key')]));
    const key = await readFile(file('key'), 'utf8');
    expect(key).toMatch(
      new RegExp(`^# created: \\S+\n# public key: ${recipient}\nAGE-SECRET-KEY-1\\w+\n$`),
    );
    expect((await stat(file('key'))).mode & 0o777).toBe(0o600);
    expect(await local(['backups', 'create-key', file('key'), '-y'])).toMatchObject(
      failure('exists'),
    );
    expect(await local(['backups', 'create-key', file('other')])).toMatchObject(failure('--yes'));
    expect(await readdir(cluster.directory)).not.toContain('other');
    expect(await remote(['backups', 'create-key', file('other'), '-y'], 'backup')).toMatchObject(
      failure('backups set --recipient age1'),
    );
    expect(await readFile(file('key'), 'utf8')).toBe(key);
    expect(await stored()).toMatchObject({ recipients: [recipient] });
  });

  it('tests a destination with an access key from the variables or a hidden prompt', async () => {
    const { accessKeyId, secretAccessKey } = server.credentials;
    const argv = ['backups', 'test', '--s3-url', URL, '--endpoint', server.endpoint];
    const wrong = { AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: 'wrong' };
    expect(await local(argv)).toMatchObject(failure('needs an access key'));
    expect(await local(argv, wrong)).toMatchObject(failure('SignatureDoesNotMatch'));
    expect(await local(argv, { ...wrong, AWS_SESSION_TOKEN: 't' })).toMatchObject(
      failure('temporary'),
    );
    for (const name of Object.keys(process.env))
      if (name.startsWith('AWS_')) delete process.env[name];
    const terminal = recordingTerminal({ answers: [accessKeyId, `${secretAccessKey}\n`] });
    const environment = { STATE_DIR: cluster.member(1).stateDir };
    const code = await run(argv, environment, terminal, new AbortController().signal);
    expect(code, terminal.printed.err).toBe(0);
    expect(terminal.secrets).toEqual(['Secret access key: ']);
    expect(await stored()).toMatchObject({ s3: null });
  });

  it('stores a destination from a Windows credentials file, and keeps its endpoint and key for another prefix', async () => {
    const { accessKeyId, secretAccessKey } = server.credentials;
    await writeFile(
      file('credentials'),
      `\uFEFF[default]\r\naws_access_key_id = ${accessKeyId}\r\naws_secret_access_key = ${secretAccessKey}\r\n`,
    );
    const flags = ['--endpoint', server.endpoint, '--credentials-file', file('credentials')];
    outOf(await remote(['backups', 'set', '--s3-url', 's3://backups/typo', ...flags]));
    outOf(await remote(['backups', 'set', '--s3-url', URL]));
    expect(await stored()).toMatchObject({ s3: { url: URL, endpoint: server.endpoint } });
    expect(outOf(await remote(['backups', 'test']))).toContain('works');
  });

  it('reads S3 through the daemon without credentials, and decrypts in its own process', async () => {
    await untilNextIsNewest(URL);
    await setNote('third');
    inS3 = /^s3:.*/m.exec(outOf(await local(['backups', 'take'])))?.[0] ?? '';
    await setNote('lost');
    expect(
      outOf(await local(['backups', 'list', '-f', 'csv']))
        .split('\n')
        .at(-1),
    ).toContain(URL);
    expect(await local(['backups', 'verify', '--latest'])).toMatchObject(failure('--identity'));
    outOf(await remote(['restore', '--latest', '-i', file('key'), '--yes']));
    expect(await note()).toContain('third');
    outOf(await local(['backups', 'download', inS3, file(basename(inS3))]));
    await runFile(age, ['-d', '-i', file('key'), '-o', file('plain'), file(basename(inS3))]);
    expect(await readFile(file('plain'), 'latin1')).toContain('third');
  });

  it('needs its own credentials for another prefix or endpoint', async () => {
    const [elsewhere] = await freeAddresses(1);
    for (const argv of [
      ['verify', 's3://backups/notes-2/backup.mcb'],
      ['verify', inS3, '--endpoint', `http://${elsewhere}`],
    ]) {
      expect(await local(['backups', ...argv])).toMatchObject(failure('S3 needs credentials'));
    }
    const other = await local(['backups', 'list', '-f', 'json'], {
      MICROCLUSTER_BACKUP_S3_URL: 's3://backups/other',
      AWS_SHARED_CREDENTIALS_FILE: file('credentials'),
    });
    expect(outOf(other)).toBe('[]');
  });

  it('fails if one destination fails, and prints the backup that it has stored', async () => {
    const wrong = { AWS_ACCESS_KEY_ID: server.credentials.accessKeyId, AWS_SECRET_ACCESS_KEY: 'x' };
    outOf(await local(['backups', 'set', '--endpoint', server.endpoint], wrong));
    expect(await local(['backups', 'take'])).toMatchObject({
      ...failure('SignatureDoesNotMatch'),
      out: expect.stringMatching(/^member:\/\/c1\/\S+\n$/),
    });
    outOf(await local(['backups', 'set', '--clear-s3']));
    expect(await stored()).toMatchObject({ s3: null });
  });

  it('lists the other backups if a member is dead, and says why it cannot read its own', async () => {
    await cluster.member(2).kill();
    expect(await local(['backups', 'list'])).toMatchObject({
      code: 0,
      out: expect.stringMatching(/c1 +\| manual/),
      err: expect.stringMatching(/^Warning: .*c2/),
    });
    for (const argv of [[onSecond], ['member://c2', '--latest']]) {
      expect(await local(['backups', 'verify', ...argv])).toMatchObject(failure('c2'));
    }
  });
});
