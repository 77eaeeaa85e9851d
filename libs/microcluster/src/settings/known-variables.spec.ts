import { expect, it } from 'vitest';
import { KNOWN_VARIABLES, misspelledVariables } from './known-variables.js';
import { parseDaemonArgs, type UnparsedDaemonArgs } from './parse-daemon-args.js';

const RECIPIENTS = 'MICROCLUSTER_BACKUP_RECIPIENTS';
const KEY = `age1${'q'.repeat(58)}`;

const parse = (environment: Record<string, string>, options: Partial<UnparsedDaemonArgs> = {}) =>
  parseDaemonArgs({ stateDir: '/s', version: '1', ...options }, environment);

it.each([
  ['MICROCLUSTER_BACKUP_RECIPIENT', RECIPIENTS],
  ['MICROCLUSTER_BACKUPS_RECEPIENT', RECIPIENTS],
  ['microcluster_backup_recipients', RECIPIENTS],
  ['MICROCLUSTER_BACKUP_RECIPIENTS ', RECIPIENTS],
  ['MICROCLUSTER-BACKUP-RECIPIENTS', RECIPIENTS],
  ['MICROCLUSTER_RECIPIENTS_BACKUP', RECIPIENTS],
  ['BACKUP_MICROCLUSTER_RECIPIENTS', RECIPIENTS],
  ['MICROCLUSTER_BACKUP_RECIPIENTS_FILE', RECIPIENTS],
  ['MIRCOCLUSTR_BACKUP_RECIPIENT', RECIPIENTS],
  ['MICRO_CLUSTER_BACKUP_DIR', 'MICROCLUSTER_BACKUP_DIRECTORY'],
  ['MICROCLUSTER_BACKUPDIRECTORY', 'MICROCLUSTER_BACKUP_DIRECTORY'],
  ['MICROCLUSTER_S3_BACKUP_URL', 'MICROCLUSTER_BACKUP_S3_URL'],
  ['MICROCLUSTER_NMAE', 'MICROCLUSTER_NAME'],
  ['MICROCLUSTER_JOINONLY', 'MICROCLUSTER_JOIN_ONLY'],
  ['MICROCLUSTER_TRY_UPDATE', 'MICROCLUSTER_TRY_UPDATES'],
  ['MICROCLUSTER_SOCKET_GROUP', 'SOCKET_GROUP'],
  ['socket_gruop', 'SOCKET_GROUP'],
])('rejects %j as a misspelling of %s, without quoting its value', (name, intended) => {
  expect(() => parse({ [name]: 'secret-value' })).toThrow(`Did you mean ${intended}?`);
  expect(() => parse({ [name]: 'secret-value' })).not.toThrow('secret-value');
});

it('rejects any unknown variable of ours that holds an age key while no recipients are set', () => {
  expect(() => parse({ MICROCLUSTER_PUBLIC_KEY: KEY })).toThrow(`Did you mean ${RECIPIENTS}?`);
  expect(() => parse({ BACKUP_RECIPIENTS: KEY, MICROCLUSTER_BACKUP_DIRECTORY: '/b' })).toThrow(
    `Did you mean ${RECIPIENTS}?`,
  );
  expect(parse({ SOPS_AGE_RECIPIENTS: KEY }).ignoredSettings).toEqual([]);
});

it('only warns about a misspelling if the variable or its option is set', () => {
  const misspelled = { MICROCLUSTER_BACKUP_DIRECTORY: '/b', MICROCLUSTER_BACKUP_RECIPIENT: KEY };
  const warned = { backups: { recipients: [KEY] }, ignoredSettings: [{ severity: 'warning' }] };
  expect(parse({ ...misspelled, [RECIPIENTS]: KEY })).toMatchObject(warned);
  expect(parse(misspelled, { backups: { recipients: [KEY] } })).toMatchObject(warned);
  expect(() => parse({ ...misspelled, [RECIPIENTS]: '' })).toThrow('Did you mean');
});

it.each([
  // A later release could add these.
  'MICROCLUSTER_BACKUP_KEEP_WEEKLY=1',
  'MICROCLUSTER_BACKUP_COMPRESSION=zstd',
  'MICROCLUSTER_BACKUP_S3_ACL=private',
  'MICROCLUSTER_START_TIMEOUT=1m',
  'MICROCLUSTER_ALERT_RECIPIENTS=root',
  'MICROCLUSTER_NAMESPACE=a',
  'MICROCLUSTER_NODE=a',
  // Service links of Kubernetes and Docker
  'MICROCLUSTER_PORT=tcp://10.0.0.1:8443',
  'MICROCLUSTER_SERVICE_HOST=10.0.0.1',
  'MICROCLUSTER_1_NAME=/web/microcluster_1',
  `MICROCLUSTER_ENV_${RECIPIENTS}=${KEY}`,
  // Other programs
  'MICRO_ADDRESS=a',
  'MICROCLOUD_ADDRESS=a',
  'CLUSTER_NAME=a',
  'BACKUP_DIRECTORY=/b',
  'UPDATE_SCHEMA=1',
  'STATE_DIRECTORY=/var/lib/notes',
  // An empty variable counts as not set.
  'MICROCLUSTER_BACKUP_RECIPIENT=',
])('starts with %s', (line) => {
  expect(() => parse(Object.fromEntries([line.split('=')]))).not.toThrow();
});

it('has no variable that would stop a release without it, which a rollback could start', () => {
  for (const name of KNOWN_VARIABLES) {
    const earlier = KNOWN_VARIABLES.filter((other) => other !== name);
    // The lower case makes the name unknown.
    expect(misspelledVariables({ [name.toLowerCase()]: '1' }, earlier)).toEqual([]);
  }
});
