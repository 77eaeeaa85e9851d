/** The daemon's options: one message per invalid field, defaults, environment variables and types. */
import { describe, expect, it } from 'vitest';
import type { DaemonArgs } from '../module/daemon-args.js';
import { parseDaemonArgs } from './parse-daemon-args.js';

const good: DaemonArgs = { stateDir: '/var/lib/itemsd', version: '1.0.0' };

/** The message for each invalid field, for options that an untyped program could pass. */
function problemsOf(wrong: object, environment: NodeJS.ProcessEnv = {}): string[] {
  const prefix = 'Invalid options for MicroclusterModule: ';
  try {
    parseDaemonArgs({ ...good, ...wrong }, environment);
  } catch (error) {
    if (error instanceof TypeError && error.message.startsWith(prefix)) {
      return error.message.slice(prefix.length).split('; ');
    }
    throw error;
  }
  throw new Error('the options were accepted');
}

describe('the options of a daemon', () => {
  it('have defaults, except for stateDir and version', () => {
    expect(parseDaemonArgs(good, {})).toMatchObject({
      stateDir: '/var/lib/itemsd',
      version: '1.0.0',
      socketGroup: undefined,
      preInitListenAddress: undefined,
      heartbeatIntervalMs: 10_000,
      engine: undefined,
      failureDomain: 0n,
      drainConnectionsTimeout: 0,
      updateTrialTimeout: 600_000,
      maxUntrustedConnections: 1_024,
      timeouts: { request: 30_000, ready: 120_000, probe: 2_000, handover: 10_000 },
      metrics: { address: undefined, coreApi: false },
      entities: [],
      servers: {},
    });
  });

  it('read the layout from the environment, unless the options have it', () => {
    const environment = {
      MICROCLUSTER_VOTERS: ' 5\r',
      MICROCLUSTER_WITNESS: 'Yes',
      MICROCLUSTER_FAILURE_DOMAIN: '02',
    };
    const options = { voters: 7, witness: false, failureDomain: 0 };
    expect(parseDaemonArgs(good, environment)).toMatchObject({
      voters: 5,
      witness: true,
      failureDomain: 2n,
    });
    expect(parseDaemonArgs({ ...good, ...options }, environment)).toMatchObject({
      ...options,
      failureDomain: 0n,
    });
  });

  it.each([
    ['MICROCLUSTER_VOTERS', '4', 'It must be 3, 5 or 7'],
    ['MICROCLUSTER_WITNESS', 'c3', 'It must be 1 or 0'],
    ['MICROCLUSTER_FAILURE_DOMAIN', 'rack-a', 'It must be a whole number from 0'],
  ])('reject %s=%s', (name, value, advice) => {
    expect(() => parseDaemonArgs(good, { [name]: value })).toThrow(
      `${name} is "${value}". ${advice}`,
    );
  });

  it('fall back to the environment only if they are missing', () => {
    const environment = { STATE_DIR: '/a', SOCKET_GROUP: 'lxd', MICROCLUSTER_ENGINE: 'sqlite' };
    expect(parseDaemonArgs({ version: '1' }, environment)).toMatchObject({
      stateDir: '/a',
      socketGroup: 'lxd',
      engine: 'sqlite',
    });
    expect(parseDaemonArgs({ ...good, engine: 'dqlite' }, environment)).toMatchObject({
      stateDir: '/var/lib/itemsd',
      engine: 'dqlite',
    });
    expect(parseDaemonArgs(good, { SOCKET_GROUP: '', MICROCLUSTER_ENGINE: '' })).toMatchObject({
      socketGroup: undefined,
      engine: undefined,
    });
  });

  it.each([
    [':9464', '127.0.0.1:9464'],
    ['10.0.0.1:9464', '10.0.0.1:9464'],
  ])('serve metrics at %s as %s', (address, expected) => {
    const { metrics } = parseDaemonArgs({ ...good, metrics: { address } }, {});
    expect(metrics).toEqual({ address: expected, coreApi: false });
  });

  it('make the state directory absolute and the address canonical', () => {
    const parsed = parseDaemonArgs(
      { version: '1', stateDir: 'here', preInitListenAddress: '[FE80::0:1]:9000' },
      {},
    );
    expect(parsed.stateDir).toBe(`${process.cwd()}/here`);
    expect(parsed.preInitListenAddress).toBe('[fe80::1]:9000');
  });

  it.each<[object, RegExp]>([
    [{ stateDir: '' }, /^stateDir must name a directory/],
    [{ stateDir: 7 }, /^stateDir must name a directory/],
    [{ version: '' }, /^version must be the application's version$/],
    [{ version: undefined }, /^version must be the application's version$/],
    [{ preInitListenAddress: 'localhost:8443' }, /^preInitListenAddress must be a literal IP/],
    [{ heartbeatIntervalMs: 99 }, /^heartbeatIntervalMs must be at least 100 ms$/],
    [{ heartbeatIntervalMs: '10s' }, /^heartbeatIntervalMs must be a number of milliseconds/],
    [{ heartbeatIntervalMs: 3_600_001 }, /^heartbeatIntervalMs must be at most 3600000 ms$/],
    [{ heartbeatIntervalMs: 0.5 }, /^heartbeatIntervalMs must be a whole number/],
    [{ engine: 'postgres' }, /^engine must be 'dqlite' or 'sqlite'$/],
    [{ networkLatencyMs: 0 }, /^networkLatencyMs must be at least 1 ms$/],
    [{ voters: 4 }, /^voters must be 3, 5 or 7$/],
    [{ witness: 'yes' }, /^witness must be true or false$/],
    [{ failureDomain: -1 }, /^failureDomain must be a whole number from 0$/],
    [{ failureDomain: -0.5 }, /^failureDomain must be a whole number from 0$/],
    [{ drainConnectionsTimeout: -1 }, /^drainConnectionsTimeout must be at least 0 ms$/],
    [{ servers: { web: { maxWriteWaitMs: 2 } } }, /maxWriteWaitMs must be a whole number from 100/],
    [{ servers: { web: { maxWriteWaitMs: '2s' } } }, /maxWriteWaitMs must be a whole number/],
    [{ maxUntrustedConnections: 15 }, /^maxUntrustedConnections must be a whole number from 16/],
    [{ maxUntrustedConnections: 1_000_001 }, /^maxUntrustedConnections must be a whole number/],
    [{ maxUntrustedConnections: 99.5 }, /^maxUntrustedConnections must be a whole number from/],
    [{ socketGroup: 7 }, /^socketGroup must be the name of a group$/],
    [{ allowPreInitCertificateChanges: 'yes' }, /^allowPreInitCertificateChanges must be true or/],
    [{ entities: {} }, /^entities must be an array of entities$/],
    [{ extensionsSchema: [] }, /^extensionsSchema must be renamed to migrations$/],
    [{ migrations: 'x' }, /^migrations must be an array of migration classes or/],
    [{ apiExtensions: 'x' }, /^apiExtensions must be an array of names$/],
    [{ servers: { a: { coreApi: 1 } } }, /^servers.a.coreApi must be true or false$/],
    [{ servers: { a: { resources: {} } } }, /^servers.a.resources must be an array of controllers/],
    [
      { servers: { a: { serverConfig: 'x' } } },
      /^servers.a.serverConfig must be an object with an/,
    ],
    [{ servers: [] }, /^servers must map names to settings$/],
    [{ hooks: { start: 1 } }, /^hooks must be an object of functions$/],
    [{ logger: {} }, /^logger must have the methods log, warn and error$/],
    [{ typeorm: true }, /^typeorm must be an object with options of TypeORM/],
    [{ typeorm: { synchronize: false } }, /^typeorm.synchronize would change the schema under mem/],
    [{ typeorm: { database: 'x' } }, /^typeorm.database cannot be set, because the daemon/],
    [{ typeorm: { migrations: [] } }, /use the migrations option of MicroclusterModule$/],
    [
      { typeorm: { entities: [] } },
      /^typeorm.entities cannot be set here: use the entities option/,
    ],
    [{ typeorm: { autoLoadEntities: 1 } }, /^typeorm.autoLoadEntities must be true or false$/],
    [{ typeorm: { sharedCommit: 'true' } }, /^typeorm.sharedCommit must be true or false$/],
    [{ timeouts: { probe: 1 } }, /^timeouts.probe must be at least 50 ms$/],
    [{ updateTrialTimeout: -1 }, /^updateTrialTimeout must be at least 0 ms$/],
    [{ timeouts: { handover: null } }, /^timeouts.handover must be a number/],
  ])('%j gets one message', (wrong, message) => {
    const [field] = Object.keys(wrong);
    const messages = problemsOf(wrong).filter((text) => text.startsWith(`${field}`));
    expect(messages).toHaveLength(1);
    expect(messages[0]).toMatch(message);
  });

  it('list every invalid field at once', () => {
    const messages = problemsOf({ version: 1, engine: 'x', timeouts: { request: 0, ready: 0 } });
    expect(messages.map((text) => text.split(' ')[0])).toEqual([
      'version',
      'engine',
      'timeouts.ready',
      'timeouts.request',
    ]);
  });

  it('name an invalid environment variable, and escape invisible characters', () => {
    expect(() => parseDaemonArgs(good, { MICROCLUSTER_ENGINE: '"dqlite"\r' })).toThrow(
      'MICROCLUSTER_ENGINE is ""dqlite"\\r"; set it to dqlite or sqlite',
    );
    expect(parseDaemonArgs(good, { MICROCLUSTER_ENGINE: 'DQLITE' }).engine).toBe('dqlite');
  });

  it('reject a state directory that ends with whitespace', () => {
    expect(() => parseDaemonArgs({ version: '1' }, { STATE_DIR: '/var/lib/itemsd\r' })).toThrow(
      'The path of the state directory, "/var/lib/itemsd\\r", begins or ends with white space',
    );
  });
});
