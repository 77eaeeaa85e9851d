import { describe, expect, it } from 'vitest';
import { withSettings } from './daemon-flags.js';
import { parseInvocation } from './parse-flags.js';

const PROGRAM = { version: '1.2.3', options: { '--zone <name>': 'the zone', '--fast': 'be fast' } };

function read(line, environment = {}, inCode = {}) {
  let out = '';
  let err = '';
  const flags = parseInvocation(PROGRAM, {
    argv: ['/usr/bin/notes', ...line.split(' ').filter(Boolean)],
    environment,
    out: (text) => void (out += text),
    err: (text) => void (err += text),
  });
  return { flags, options: flags.settings && withSettings(inCode, flags.settings), out, err };
}

describe('the standard flags', () => {
  it('are parsed into options', () => {
    const { options } = read(
      '--state-dir /x --socket-group adm --heartbeat 1m30s --metrics :9464 --log-format json --verbose',
    );
    expect(options).toEqual({
      stateDir: '/x',
      socketGroup: 'adm',
      heartbeatIntervalMs: 90_000,
      metrics: { address: '127.0.0.1:9464' },
      logs: { format: 'json', level: 'verbose' },
    });
  });

  it('configure the layout', () => {
    const { options } = read('--voters 5 --witness --failure-domain 0');
    expect(options).toEqual({ voters: 5, witness: true, failureDomain: 0 });
    expect(read('--voters 4').err).toContain("value '4' is invalid. It must be 3, 5 or 7.");
  });

  it("yield to the program's own flag of the same name", () => {
    const { values, settings } = parseInvocation(
      { options: { '-f, --failure-domain <name>': 'the rack' } },
      { argv: ['notes', '--failure-domain', 'rack-a'], environment: {}, out() {}, err() {} },
    );
    expect([values.failureDomain, settings]).toEqual(['rack-a', []]);
  });

  it('configure addresses and unattended formation', () => {
    const { options } = read(
      '--address n1:8443 --listen-address 0.0.0.0:443 --name n1 --founders n1=n1:8443 --secret-file /s --join-only',
    );
    expect(options).toEqual({
      address: 'n1:8443',
      listenAddress: '0.0.0.0:443',
      formation: { name: 'n1', founders: 'n1=n1:8443', secretFile: '/s', joinOnly: true },
    });
  });

  it('set every timeout, and take precedence over the environment', () => {
    const { options } = read(
      '--network-latency 20ms --ready-timeout 5m --request-timeout 1m --probe-timeout 500ms --handover-timeout 0s --stall-timeout 2s --drain-timeout 10s',
      { MICROCLUSTER_READY_TIMEOUT: '1s', MICROCLUSTER_HEARTBEAT: '20s' },
    );
    expect(options).toEqual({
      heartbeatIntervalMs: 20_000,
      networkLatencyMs: 20,
      drainConnectionsTimeout: 10_000,
      timeouts: { ready: 300_000, request: 60_000, probe: 500, handover: 0, stall: 2_000 },
    });
  });

  it('override the options in code, which override the environment', () => {
    const inCode = Object.freeze({
      stateDir: '/code',
      timeouts: Object.freeze({ ready: 1, probe: 2, statement: 3 }),
    });
    const environment = { MICROCLUSTER_PROBE_TIMEOUT: '9s', MICROCLUSTER_STALL_TIMEOUT: '8s' };
    expect(read('--state-dir /x --ready-timeout 7s', environment, inCode).options).toEqual({
      stateDir: '/x',
      timeouts: { ready: 7_000, probe: 2, statement: 3, stall: 8_000 },
    });
  });

  it('change nothing if they are absent or their variables are empty', () => {
    expect(read('', { MICROCLUSTER_HEARTBEAT: '' }).options).toEqual({});
  });

  it('read the log settings from the environment in any case, and with a Windows line ending', () => {
    const environment = { MICROCLUSTER_LOG_FORMAT: 'JSON\r', MICROCLUSTER_LOG_LEVEL: 'Verbose' };
    expect(read('', environment).options.logs).toEqual({ format: 'json', level: 'verbose' });
    expect(read('-v -d', environment).options.logs.level).toBe('debug');
  });

  it("include the program's own flags", () => {
    expect(read('--zone west --fast').flags.values).toEqual({ zone: 'west', fast: true });
  });

  it.each([
    ['--try-updates', true],
    ['--try-updates monday.mcb', 'monday.mcb'],
  ])('%j requests a dry run of the migrations', (line, tryUpdates) => {
    expect(read(line).flags.values).toEqual({ tryUpdates });
  });

  it('name an invalid environment variable', () => {
    const { flags, err } = read('', { MICROCLUSTER_READY_TIMEOUT: '1ms' });
    expect(flags).toEqual({ exitCode: 1 });
    expect(err).toBe(
      "Error: environment variable MICROCLUSTER_READY_TIMEOUT value '1ms' is invalid. It must be between 1s and 1h.\n" +
        'See "notes --help".\n',
    );
  });

  it('ignore positional arguments with a warning', () => {
    const { options, err } = read('--state-dir /x 2s');
    expect(options).toEqual({ stateDir: '/x' });
    expect(err).toBe('Warning: Ignoring the unexpected argument "2s"\n');
  });

  it.each([
    '--heartbeat soon',
    '--heartbeat 1ms',
    '--heartbeat 2h',
    '--network-latency 2m',
    '--ready-timeout 10ms',
    '--drain-timeout -1s',
    '--frobnicate x',
    '--log-format xml',
    '--log-level trace',
    '--metrics http://127.0.0.1:9464',
    '--metrics :0',
  ])('are rejected: %s', (line) => {
    const { flags, err } = read(line);
    expect(flags).toEqual({ exitCode: 1 });
    expect(err).toMatch(/^Error: /);
  });

  it('print the version and the help', () => {
    expect(read('--version')).toMatchObject({ flags: { exitCode: 0 }, out: '1.2.3\n' });
    const help = read('--help');
    expect(help.flags).toEqual({ exitCode: 0 });
    expect(help.out).toMatch(/^Usage: notes .*--zone <name>.*--heartbeat <duration>/s);
  });
});
