/** A host loses power in the middle of a write transaction. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { run } from './cluster/command.js';
import { Daemon } from '../support/daemon.js';
import { NamespaceNetwork } from './cluster/network/namespace-network.js';

const TIMEOUT_MS = 300_000;
const CLIENT = join(import.meta.dirname, 'cluster/vanishing-client.mjs');

const whyNot = await NamespaceNetwork.create(1).then(
  (network) => network.close(),
  (error: unknown) => `network namespaces cannot be made: ${String(error)}`,
);

/** Starts a member on host 0, and a client on host 1 that holds the write lock. */
async function beginTransaction(...how: string[]) {
  const network = await NamespaceNetwork.create(2);
  onTestFinished(() => network.close());
  const directory = await mkdtemp(join(tmpdir(), 'power-cut-'));
  onTestFinished(() => rm(directory, { recursive: true, force: true }));
  const { prefix } = network.placement(0);
  const daemon = new Daemon({
    name: 'stays',
    address: network.addresses[0] ?? '',
    stateDir: join(directory, 'state'),
    logFile: join(directory, 'log'),
    prefix,
  });
  onTestFinished(() => daemon.destroy());
  await daemon.start();
  await daemon.bootstrap();
  const [command = '', ...more] = network.placement(1).prefix;
  const args = [...more, process.execPath, CLIENT, daemon.address, daemon.stateDir, ...how];
  const client = spawn(command, args, { stdio: ['pipe', 'pipe', 'inherit'] });
  onTestFinished(() => void client.kill('SIGKILL'));
  const output: string[] = [];
  client.stdout.on('data', (text: Buffer) => output.push(text.toString().trim()));
  await once(client.stdout, 'data', { signal: AbortSignal.timeout(60_000) });
  const shape = (condition: { isCut: true } | { lossPercent: number }) =>
    network.shape([0, 1].map((from) => ({ from, to: 1 - from, ...condition })));
  /** For each open connection of the client, the milliseconds since the member's kernel got data or an acknowledgment. */
  const since = async (field: 'lastrcv' | 'lastack') => {
    const ip = network.addresses[1]?.split(':')[0] ?? '';
    const text = await run([...prefix, 'ss', '-tinH', 'state', 'established', 'dst', ip]);
    return [...text.matchAll(new RegExp(`${field}:(\\d+)`, 'g'))].map(([, ms]) => Number(ms));
  };
  return { daemon, client, output, shape, since };
}

it.for([
  ['one of our members, waiting for a response', 'ours', 'waits'],
  ['one of our members, between two statements', 'ours', 'rests'],
  ['one of our members, with more writers in the queue', 'ours', 'queues'],
  ['a Go member, waiting for a response', 'go', 'waits'],
  ['a Go member, between two statements', 'go', 'rests'],
])(
  'releases the write lock before the timeouts for other connections: %s',
  { timeout: TIMEOUT_MS },
  async ([, ...how], { skip }) => {
    if (whyNot !== undefined) skip(whyNot);
    const { daemon, output, shape, since } = await beginTransaction(...how);

    await shape({ isCut: true });
    let longestMs = 0;
    const open = async () => {
      const silences = await since('lastack');
      longestMs = Math.max(longestMs, ...silences);
      return silences;
    };
    await expect.poll(open, { interval: 100 }).toEqual([]);
    const reply = await daemon.request('POST', '/1.0/items', { name: 'after the power cut' });

    // Any connection is closed after 8 to 13 s.
    expect(longestMs).toBeLessThan(7_500);
    expect(reply).toMatchObject({ status: 200 });
    expect(output).toEqual(['begun']);
  },
);

it(
  'keeps the transaction of a stopped process behind a lossy link',
  { timeout: TIMEOUT_MS },
  async ({ skip }) => {
    if (whyNot !== undefined) skip(whyNot);
    const { client, output, shape, since } = await beginTransaction('ours', 'rests');

    await shape({ lossPercent: 5 });
    client.kill('SIGSTOP');
    await expect.poll(async () => Math.min(...(await since('lastrcv')))).toBeGreaterThan(15_000);
    client.kill('SIGCONT');
    client.stdin.end();

    await expect.poll(() => output).toEqual(['begun', 'committed']);
  },
);
