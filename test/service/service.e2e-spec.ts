/** Runs a daemon as systemd does: with notifications, a watchdog, inherited sockets and JSON logs. */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync } from 'node:fs';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { DatagramReceiver } from '../../libs/dqlite/src/native/datagram.fixture.js';
import { ListeningSocket } from '../../libs/dqlite/src/native/listening-socket.fixture.js';
import { freeAddresses } from '../support/addresses.js';
import { eventually } from '../support/eventually.js';
import { REPOSITORY } from '../support/programs.js';
import { overSocket } from '../../scripts/demo/requests.mjs';

const TIMEOUT_MS = 120_000;

let directory: string;
let manager: DatagramReceiver;
let sockets: ListeningSocket[];
let daemon: ChildProcess;
let coreAddress: string;
let metricsAddress: string;
const received: string[] = [];

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'microcluster-service-'));
  manager = new DatagramReceiver(join(directory, 'notify'));
  [coreAddress = '', metricsAddress = ''] = await freeAddresses(2);
  // The service manager keeps its descriptors open, but does not accept on them.
  const addresses = [join(directory, 'control.socket'), coreAddress, metricsAddress];
  sockets = addresses.map((address) => new ListeningSocket(address));
  const log = openSync(join(directory, 'log'), 'a');
  daemon = spawn(
    'sh',
    [
      '-c',
      // LISTEN_PID must be the daemon's pid, so the shell sets it to its own and then execs the daemon.
      'LISTEN_PID=$$ exec "$0" "$@"',
      process.execPath,
      join(REPOSITORY, 'dist/microd/main.js'),
      '--state-dir',
      directory,
      '--heartbeat',
      '200ms',
      '--metrics',
      metricsAddress,
      '--log-format',
      'json',
    ],
    {
      stdio: ['ignore', log, log, ...sockets.map(({ descriptor }) => descriptor)],
      env: {
        ...process.env,
        MICROCLUSTER_ENGINE: 'sqlite',
        NOTIFY_SOCKET: manager.address,
        WATCHDOG_USEC: '200000',
        LISTEN_FDS: '3',
        LISTEN_FDNAMES: 'control:core:metrics',
      },
    },
  );
  closeSync(log);
});

afterAll(async () => {
  if (daemon.exitCode === null) daemon.kill('SIGKILL');
  manager[Symbol.dispose]();
  for (const socket of sockets) socket[Symbol.dispose]();
  await rm(directory, { recursive: true, force: true });
});

/** Waits until the service manager has received `line`. */
function untilReceived(line: string): Promise<void> {
  return eventually(`the service manager to receive ${line}`, TIMEOUT_MS, async () => {
    received.push(...manager.take().flatMap((message) => message.split('\n')));
    if (received.includes(line)) return;
    throw new Error(`it received ${JSON.stringify(received)}\n${await log()}`);
  });
}

function log(): Promise<string> {
  return readFile(join(directory, 'log'), 'utf8');
}

function request(method: string, path: string, body?: unknown) {
  return overSocket(join(directory, 'control.socket'), method, path, body);
}

it('the daemon sends readiness, status and watchdog notifications', async () => {
  await untilReceived('READY=1');
  await untilReceived('STATUS=Not a member of a cluster yet; bootstrap it or join one');
  await untilReceived('WATCHDOG=1');
  expect(received.indexOf('READY=1')).toBe(received.lastIndexOf('READY=1'));
});

it('the daemon uses the inherited control socket and Core API socket', async () => {
  const bootstrap = { bootstrap: true, name: 'c1', address: coreAddress };
  expect((await request('POST', '/core/control', bootstrap)).error).toBe('');
  await untilReceived(`STATUS=Member "c1" of the cluster, at ${coreAddress}`);
  await eventually('the member to be ready', TIMEOUT_MS, async () => {
    const { status, error } = await request('GET', '/core/1.0/readyz');
    expect({ status, error }).toEqual({ status: 200, error: '' });
  });
});

it('the daemon uses the inherited metrics socket', async () => {
  const response = await fetch(`http://${metricsAddress}/metrics`);
  expect(await response.text()).toContain('\nmicrocluster_is_leader 1\n');
});

it('the daemon reports its shutdown, and every log line is a JSON object', async () => {
  daemon.kill('SIGTERM');
  const [code] = await once(daemon, 'exit', { signal: AbortSignal.timeout(TIMEOUT_MS) });
  expect(code).toBe(0);
  await untilReceived('STOPPING=1');
  const lines = (await log()).trimEnd().split('\n');
  const events = lines.map((line) => {
    const record: unknown = JSON.parse(line);
    return record;
  });
  expect(events).toContainEqual(
    expect.objectContaining({
      event: 'inherited-socket',
      name: 'core',
      address: coreAddress,
      level: 'info',
      context: 'Daemon',
      time: expect.any(String),
    }),
  );
  expect(events).toContainEqual(expect.objectContaining({ event: 'life-cycle', to: 'offline' }));
});
