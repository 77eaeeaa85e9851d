import { readdir, readFile } from 'node:fs/promises';
import path from 'node:path';
import { expect, it } from 'vitest';
import { allIgnoredSettings } from './ignored-settings.js';
import { nearestVariable, unknownVariables } from './known-variables.js';
import { parseDaemonArgs, type UnparsedDaemonArgs } from './parse-daemon-args.js';

function ignored(
  variables: Record<string, string>,
  options: Partial<UnparsedDaemonArgs> = {},
): string[] {
  const entries = Object.entries(variables).map(
    ([name, value]) => [`MICROCLUSTER_${name}`, value] as const,
  );
  const args = parseDaemonArgs(
    { stateDir: '/s', version: '1', ...options },
    Object.fromEntries(entries),
  );
  return allIgnoredSettings(args, { isEnabled: false }).map(({ problem }) => problem);
}

it.each([
  ['BACKUP_DIR', 'MICROCLUSTER_BACKUP_DIRECTORY'],
  ['backups_directory', 'MICROCLUSTER_BACKUP_DIRECTORY'],
  ['BACKUP_S3_BUCKET', 'MICROCLUSTER_BACKUP_S3_URL'],
  ['S3_ENDPOINT', 'MICROCLUSTER_BACKUP_S3_ENDPOINT'],
  ['SECRET', 'MICROCLUSTER_SECRET_FILE'],
  ['FOUNDER', 'MICROCLUSTER_FOUNDERS'],
  ['NMAE', 'MICROCLUSTER_NAME'],
  ['STATE_DIR', 'STATE_DIR'],
  ['ZONE', undefined],
])('suggests for %s the name %s', (name, nearest) => {
  expect(nearestVariable(`MICROCLUSTER_${name}`)).toBe(nearest);
});

it('knows every variable that a package reads', async () => {
  const libs = path.resolve(import.meta.dirname, '../../..');
  const environment: Record<string, string> = {};
  for (const lib of await readdir(libs)) {
    const source = path.join(libs, lib, 'src');
    const files = await readdir(source, { recursive: true }).catch(() => []);
    for (const file of files.filter((name) => /(?<!\.spec)\.ts$/.test(name))) {
      const text = await readFile(path.join(source, file), 'utf8');
      for (const [name] of text.matchAll(/\bMICROCLUSTER_\w+(?<!_|ERRORS)\b/g))
        environment[name] = '1';
    }
  }
  expect(environment).toHaveProperty('MICROCLUSTER_HEARTBEAT');
  expect(unknownVariables(environment)).toEqual([]);
});

it.each(['', 'MEMBERS_', 'BACKUP_'])(
  'accepts the variables of the Kubernetes service "%s"',
  (service) => {
    const names = [
      'SERVICE_HOST',
      'SERVICE_PORT',
      'SERVICE_PORT_CORE_API',
      'PORT',
      'PORT_8443_TCP',
      'PORT_53_UDP_ADDR',
    ];
    expect(
      ignored(Object.fromEntries(names.map((name) => [service + name, 'tcp://10.0.0.1:8443']))),
    ).toEqual([]);
  },
);

it.each<[Record<string, string>, Partial<UnparsedDaemonArgs>, string]>([
  [{ PORT: '8443' }, {}, 'MICROCLUSTER_PORT is unknown'],
  [{ SECRET_FILE: '/secret' }, {}, 'formation is off'],
  [{}, { formation: { name: 'n1' } }, 'formation.name'],
  [{ BACKUP_KEEP: '28', BACKUP_S3_REGION: 'eu' }, {}, 'no S3 destination of its own'],
  [{ BACKUP_DIRECTORY: '/b', BACKUP_S3_REGION: 'eu' }, {}, 'no S3 destination of its own'],
  [{}, { backups: { directory: '/b', s3: { region: 'eu' } } }, 'backups.s3.region'],
  [{ MANAGEMENT_URL: 'https://example.com' }, {}, 'management server is off'],
  [{ METRICS: ':9464' }, { runOptions: {} }, 'MICROCLUSTER_METRICS has no effect'],
  [{ READY_TIMEOUT: '1m' }, { timeouts: { probe: 100 } }, 'READY_TIMEOUT has no effect'],
  [{ LOG_LEVEL: 'debug' }, { runOptions: { logs: { format: 'json' } } }, 'LOG_LEVEL has no effect'],
])('reports %j with the options %j', (variables, options, text) => {
  expect(ignored(variables, options)).toEqual([expect.stringContaining(text)]);
});

it.each<[Record<string, string>, Partial<UnparsedDaemonArgs>]>([
  [{ METRICS: ':9464' }, { metrics: { address: ':9000' } }],
  [{ DRAIN_TIMEOUT: '1s' }, { drainConnectionsTimeout: 0 }],
  [{ LOG_FORMAT: 'json' }, { runOptions: { logs: { format: 'json' } } }],
  [{ LOG_FORMAT: 'json' }, { runOptions: { logger: false } }],
  [{ TRY_UPDATES: '0' }, {}],
  [{ HEARTBEAT: '\r', URL: 'x', LIBDQLITE: 'x', PLAN_DIRECTORY: 'x', KEEP_TEST_FILES: '1' }, {}],
])('accepts %j with the options %j', (variables, options) => {
  expect(ignored(variables, options)).toEqual([]);
});

it('says how to make the daemon read a variable, without its value, except in a test', () => {
  const parse = (environment: Record<string, string>) =>
    parseDaemonArgs({ stateDir: '/s', version: '1' }, environment).ignoredSettings;
  expect(parse({ MICROCLUSTER_METRICS: 'secret' })).toEqual([
    {
      severity: 'warning',
      problem:
        'The environment variable MICROCLUSTER_METRICS has no effect, because this program does not read it',
      repair:
        'Pass flags: true to runDaemon(), set the option metrics.address, or remove the variable',
    },
  ]);
  expect(parse({ MICROCLUSTER_METRICS: 'secret', NODE_ENV: 'test' })).toEqual([]);
});

it('accepts empty variables, and a management server that is turned off', () => {
  expect(
    ignored({ TYPO: '', NAME: '\r', MANAGEMENT_ADDRESS: 'off', MANAGEMENT_HOST_NAMES: 'a' }),
  ).toEqual([]);
});

it('rejects a dry run that the program would ignore, because it would migrate the real data', () => {
  expect(() => ignored({ TRY_UPDATES: '1' })).toThrow('Start the program with runDaemon()');
});

it('rejects a mix of classical and post-quantum recipients, some of which could not decrypt', () => {
  const [classical, postQuantum] = [`age1${'q'.repeat(58)}`, 'age1pq1qqq'];
  const parse = (...recipients: string[]) =>
    parseDaemonArgs({ stateDir: '/s', version: '1', backups: { directory: '/b', recipients } }, {});
  expect(parse(postQuantum).backups?.recipients).toEqual([postQuantum]);
  expect(() => parse(postQuantum, classical)).toThrow('list keys of one kind');
});

it.each<[object, string]>([
  [{ backups: { directory: '/b', recipient: ['age1'] } }, 'backups must be an object with only'],
  [{ backup: { directory: '/b' } }, 'backup is unknown; did you mean backups?'],
  [{ typeORM: {} }, 'typeORM is unknown; did you mean typeorm?'],
])('rejects the misspelled option in %j', (options, message) => {
  expect(() => ignored({}, options)).toThrow(message);
});

it("accepts an application's own settings among the options", () => {
  const options: object = { port: 3000, backup: true, backups: { directory: '/b' } };
  expect(ignored({}, options)).toEqual([]);
});
