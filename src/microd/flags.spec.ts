import { describe, expect, it } from 'vitest';
import { parseFlags } from './flags.js';

function read(argv: string[], environment: Record<string, string> = {}) {
  let out = '';
  let err = '';
  const flags = parseFlags(argv, environment, '1.2.3', {
    out: (text) => {
      out += text;
    },
    err: (text) => {
      err += text;
    },
  });
  return { flags, out, err };
}

describe('the flags of microd', () => {
  it('are parsed into options', () => {
    const { flags } = read([
      '--state-dir',
      '/x',
      '--socket-group',
      'adm',
      '--heartbeat',
      '1m30s',
      '--metrics',
      ':9464',
      '--services',
      '--log-format',
      'json',
      '--verbose',
    ]);
    expect(flags).toEqual({
      stateDir: '/x',
      socketGroup: 'adm',
      heartbeatIntervalMs: 90_000,
      metricsAddress: ':9464',
      services: true,
      logFormat: 'json',
      logLevel: 'verbose',
    });
  });

  it('set every timeout, and take precedence over the environment', () => {
    const { flags } = read(
      '--state-dir /x --network-latency 20ms --ready-timeout 5m --request-timeout 1m --probe-timeout 500ms --handover-timeout 0s --drain-timeout 10s'.split(
        ' ',
      ),
      { MICROCLUSTER_READY_TIMEOUT: '1s', MICROCLUSTER_HEARTBEAT: '20s' },
    );
    expect(flags).toMatchObject({
      heartbeatIntervalMs: 20_000,
      networkLatencyMs: 20,
      drainConnectionsTimeout: 10_000,
      timeouts: { ready: 300_000, request: 60_000, probe: 500, handover: 0 },
    });
  });

  it.each([
    [['--try-updates'], true],
    [['--try-updates', 'monday.mcb'], 'monday.mcb'],
  ])('%j requests a dry run of the migrations', (argv, tryUpdates) => {
    expect(read(['--state-dir', '/x', ...argv]).flags).toMatchObject({ tryUpdates });
  });

  it('name an invalid environment variable', () => {
    const { flags, err } = read(['--state-dir', '/x'], { MICROCLUSTER_READY_TIMEOUT: '1ms' });
    expect(flags).toEqual({ exitCode: 1 });
    expect(err).toContain(
      "Error: environment variable MICROCLUSTER_READY_TIMEOUT value '1ms' is invalid. It must be between 1s and 1h.",
    );
  });

  it('take the state directory from the flag, or else from the environment', () => {
    expect(read([], { STATE_DIR: '/env' }).flags).toMatchObject({ stateDir: '/env' });
    expect(read(['--state-dir', '/x'], { STATE_DIR: '/env' }).flags).toMatchObject({
      stateDir: '/x',
    });
  });

  it('are rejected without a state directory', () => {
    const { flags, err } = read([]);
    expect(flags).toEqual({ exitCode: 1 });
    expect(err).toBe('Error: Missing state directory: pass --state-dir or set STATE_DIR\n');
  });

  it('ignore positional arguments with a warning', () => {
    const { flags, err } = read(['--state-dir', '/x', '2s']);
    expect(flags).toMatchObject({ stateDir: '/x' });
    expect(err).toBe('Warning: Ignoring the unexpected argument "2s"\n');
  });

  it.each([
    ['--heartbeat', 'soon'],
    ['--heartbeat', '1ms'],
    ['--heartbeat', '2h'],
    ['--network-latency', '2m'],
    ['--ready-timeout', '10ms'],
    ['--drain-timeout', '-1s'],
    ['--frobnicate', 'x'],
    ['--log-format', 'xml'],
    ['--metrics', 'http://127.0.0.1:9464'],
  ])('are rejected: %s %s', (...wrong) => {
    const { flags, err } = read(['--state-dir', '/x', ...wrong]);
    expect(flags).toEqual({ exitCode: 1 });
    expect(err).toMatch(/^Error: /);
  });

  it('print the version and the help', () => {
    expect(read(['--version'])).toMatchObject({ flags: { exitCode: 0 }, out: '1.2.3\n' });
    const help = read(['--help']);
    expect(help.flags).toEqual({ exitCode: 0 });
    expect(help.out).toContain('--heartbeat <duration>');
  });
});
