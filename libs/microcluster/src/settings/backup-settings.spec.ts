import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { inspect } from 'node:util';
import { afterAll, describe, expect, it } from 'vitest';
import { backupOptions, parseBackups } from './backup-settings.js';
import { parseS3Location } from './s3-settings.js';

const RECIPIENT = `age1${'q'.repeat(58)}`;
const KEYS = { AWS_ACCESS_KEY_ID: 'hidden-id', AWS_SECRET_ACCESS_KEY: 'hidden-secret' };
const S3 = {
  MICROCLUSTER_BACKUP_S3_URL: 's3://bucket/a/',
  MICROCLUSTER_BACKUP_RECIPIENTS: RECIPIENT,
};
const root = await mkdtemp(path.join(tmpdir(), 'backup-settings-'));
afterAll(() => rm(root, { recursive: true }));

describe('the backup settings', () => {
  it('have no destination and no automatic backups in a test, unless it asks for them', () => {
    const none = { automatic: false, recipients: [] };
    expect(parseBackups(undefined, { ...KEYS, MICROCLUSTER_BACKUP_S3_URL: ' ' })).toEqual(none);
    expect(parseBackups({}, { MICROCLUSTER_BACKUP_AUTOMATIC: 'true' }).automatic).toBe(true);
  });

  it("leave the schedule to the cluster's settings", () => {
    const defaults = { automatic: false, recipients: [] };
    expect(parseBackups({ directory: 'b' }, KEYS)).toEqual({
      directory: path.resolve('b'),
      ...defaults,
    });
  });

  it('take each field from the option, then our variable, then the AWS variable', () => {
    const parsed = parseBackups(
      { directory: '/b', keep: 3, keepDaily: 0, s3: { region: 'option' } },
      {
        ...S3,
        ...KEYS,
        MICROCLUSTER_BACKUP_RECIPIENTS: `${RECIPIENT}, ${RECIPIENT}\r`,
        MICROCLUSTER_BACKUP_KEEP: '9',
        MICROCLUSTER_BACKUP_KEEP_HOURLY: '48\r',
        MICROCLUSTER_BACKUP_KEEP_DAILY: '9',
        MICROCLUSTER_BACKUP_INTERVAL: '6h\r',
        MICROCLUSTER_BACKUP_S3_REGION: 'ours',
        MICROCLUSTER_BACKUP_S3_ENDPOINT: 'https://ours.example:9000/',
        AWS_ENDPOINT_URL: 'https://aws.example',
      },
    );
    expect(parsed).toMatchObject({
      directory: '/b',
      keep: 3,
      keepHourly: 48,
      keepDaily: 0,
      intervalMs: 21_600_000,
      recipients: [RECIPIENT, RECIPIENT],
      s3: { bucket: 'bucket', key: 'a', region: 'option', endpoint: 'https://ours.example:9000' },
    });
    expect(inspect(parsed, { depth: null })).not.toContain('hidden');
  });

  it.each([
    ['MICROCLUSTER_BACKUP_RECIPIENTS', '', 'Backups in S3 are encrypted'],
    ['MICROCLUSTER_BACKUP_RECIPIENTS', 'AGE-SECRET-KEY-1hidden', 'recipient 1 is a private key'],
    ['MICROCLUSTER_BACKUP_RECIPIENTS', `"${RECIPIENT}"`, 'has quotes'],
    ['MICROCLUSTER_BACKUP_RECIPIENTS', 'ssh-ed25519 hidden', 'is not an age public key'],
    ['MICROCLUSTER_BACKUP_S3_ADDRESSING_STYLE', 'host', 'write path or virtual'],
    ['MICROCLUSTER_BACKUP_S3_URL', 's3://id:hidden@bucket', 'Invalid S3 URL'],
    ['MICROCLUSTER_BACKUP_S3_URL', 's3://bucket/../other', 'Invalid S3 URL'],
    ['MICROCLUSTER_BACKUP_S3_ENDPOINT', 'https://id:hidden@host', 'Invalid S3 endpoint'],
    ['MICROCLUSTER_BACKUP_S3_ENDPOINT', 'host:9000', 'Invalid S3 endpoint'],
    ['MICROCLUSTER_BACKUP_INTERVAL', 'daily', 'MICROCLUSTER_BACKUP_INTERVAL: Invalid duration'],
    ['MICROCLUSTER_BACKUP_INTERVAL', '1ms', 'must be at least 1000 ms'],
    ['MICROCLUSTER_BACKUP_KEEP', '0', 'from 1 to 10,000'],
    ['MICROCLUSTER_BACKUP_KEEP_DAILY', '30d', 'from 0 to 10,000'],
    ['AWS_REGION', 'host.example/', 'Invalid S3 region'],
    ['AWS_SECRET_ACCESS_KEY', '', 'are incomplete'],
    ['AWS_ACCESS_KEY_ID', '"hidden"', 'contain quotes'],
  ])('reject %s=%s without quoting a secret', (name, value, message) => {
    const parse = (): unknown => parseBackups(undefined, { ...S3, ...KEYS, [name]: value });
    expect(parse).toThrow(message);
    expect(parse).not.toThrow('hidden');
  });

  describe.each([
    ['MICROCLUSTER_BACKUP_DIRECTORY', '/srv/hidden', (directory: string) => ({ directory })],
    ['MICROCLUSTER_BACKUP_S3_URL', 's3://bucket/hidden', (url: string) => ({ s3: { url } })],
    [
      'MICROCLUSTER_BACKUP_S3_ENDPOINT',
      'https://hidden',
      (endpoint: string) => ({ s3: { endpoint } }),
    ],
    [
      'MICROCLUSTER_BACKUP_S3_CREDENTIALS_FILE',
      '/etc/hidden',
      (credentialsFile: string) => ({ s3: { credentialsFile } }),
    ],
  ])('%s and its option', (variable, valid, optionOf) => {
    it.each([
      [`${valid} # nightly`, 'comment'],
      [`${valid} ; nightly`, 'comment'],
      [`~/hidden`, 'write it in full'],
      [`${valid}/~/a`, 'write it in full'],
      [`${valid}/$HOSTNAME`, 'write it in full'],
      [`${valid}-\${NAME}/a`, 'write it in full'],
      [`${valid}/%H`, 'write it in full'],
      [`${valid}-%i/a`, 'write it in full'],
      [`"${valid}"`, 'quotes'],
      [`${valid}/"a b"/c`, 'quotes'],
    ])('reject %s', (value, message) => {
      const environment = { ...S3, ...KEYS };
      for (const parse of [
        () => parseBackups(undefined, { ...environment, [variable]: value }),
        () => parseBackups(backupOptions.parse(optionOf(value)), environment),
      ]) {
        expect(parse).toThrow(message);
        expect(parse).not.toThrow('hidden');
      }
    });
  });

  it.each([
    ['DIRECTORY', 's3://bucket/a', 'MICROCLUSTER_BACKUP_S3_URL'],
    ['DIRECTORY', 'file:///srv/a', 'use only the path'],
    ['DIRECTORY', 'smb://id:hidden@nas/a', 'mount it'],
    ['DIRECTORY', 'nfs://nas/a', 'mount it'],
    ['DIRECTORY', 'nas:/a', 'mount it'],
    ['DIRECTORY', 'id@nas:a', 'mount it'],
    ['DIRECTORY', '//nas/a', 'mount it'],
    ['DIRECTORY', '\\\\nas\\a', 'mount it'],
    ['S3_URL', 'https://s3.example.com/bucket', 's3://BUCKET/PREFIX'],
    ['S3_URL', 's3://bucket/a?region=hidden', 'has a query'],
    ['S3_ENDPOINT', 's3://bucket', 'https://HOST'],
    ['S3_CREDENTIALS_FILE', 'file:///etc/a', 'use only the path'],
  ])('reject the wrong kind of address in %s=%s', (name, value, message) => {
    const parse = () =>
      parseBackups(undefined, { ...S3, ...KEYS, [`MICROCLUSTER_BACKUP_${name}`]: value });
    expect(parse).toThrow(message);
    expect(parse).not.toThrow('hidden');
  });

  it.each(['my backups', "bob's", 'c#', '100%', 'a~1', '12:00', 'share$'])(
    'accept the name %s',
    (name) => {
      const options = { directory: `/srv/${name}`, s3: { url: `s3://bucket/${name}` } };
      expect(parseBackups(backupOptions.parse(options), { ...S3, ...KEYS })).toMatchObject({
        directory: options.directory,
        s3: { key: name },
      });
    },
  );

  it('leave a literal prefix readable', () => {
    expect(parseS3Location('s3://bucket/$NAME # nightly', {}, KEYS).key).toBe('$NAME # nightly');
  });

  it('reject S3 without credentials', () => {
    expect(() => parseBackups(undefined, S3)).toThrow('S3 needs credentials');
  });

  it.each([
    [
      'a shared file',
      '[default]\naws_access_key_id=no\n[b]\n# a\naws_access_key_id = i\naws_secret_access_key = s=\n',
    ],
    ['a file from Windows', '\uFEFF[b]\r\naws_access_key_id=i\r\naws_secret_access_key=s=\r\n'],
    ['an environment file', 'export AWS_ACCESS_KEY_ID="i"\nAWS_SECRET_ACCESS_KEY=\'s=\''],
  ])('read credentials from %s', async (name, text) => {
    const credentialsFile = path.join(root, name);
    await writeFile(credentialsFile, text);
    const parsed = parseBackups({ s3: { credentialsFile } }, { ...S3, ...KEYS, AWS_PROFILE: 'b' });
    expect(await parsed?.s3?.credentials()).toEqual({ accessKeyId: 'i', secretAccessKey: 's=' });
  });
});
