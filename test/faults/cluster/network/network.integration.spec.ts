/** Tests the link faults and the cleanup of the proxies and, if this machine allows them, the namespaces. */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import type { Readable } from 'node:stream';
import { afterEach, describe, expect, it } from 'vitest';
import { run } from '../command.js';
import { LoopbackNetwork } from './loopback-network.js';
import { NamespaceNetwork } from './namespace-network.js';
import type { Network } from './network.js';

const SERVER = `import { createServer } from 'node:net';
const [host, port] = process.argv[1].split(':');
createServer((it) => it.on('error', () => {}).pipe(it)).listen(Number(port), host, () => console.log('up'));`;
const CLIENT = `import { connect } from 'node:net';
const [host, port] = process.argv[1].split(':');
const began = performance.now();
let missing = Number(process.argv[2]);
connect({ host, port: Number(port) })
  .on('data', ({ length }) => {
    if ((missing -= length) > 0) return;
    console.log(Math.round(performance.now() - began));
    process.exit();
  })
  .on('error', () => process.exit(1))
  .write('x'.repeat(Number(process.argv[2])));
setTimeout(() => process.exit(2), Number(process.argv[3]));`;
/** How long to wait for an echo that should not arrive. */
const SILENCE_MS = '1500';
/** The injected delay, and the tolerance for timer rounding. */
const DELAY_MS = 400;
const ROUNDING_MS = 50;

let network: Network | undefined;
const processes: ChildProcess[] = [];
afterEach(async () => {
  for (const child of processes.splice(0)) child.kill('SIGKILL');
  await network?.close();
  network = undefined;
});

const mayUseNamespaces = await NamespaceNetwork.create(1).then(
  (it) => it.close().then(() => true),
  () => false,
);

describe.each([
  ['loopback', true, (hosts: number) => LoopbackNetwork.create(hosts)],
  ['namespaces', mayUseNamespaces, (hosts: number) => NamespaceNetwork.create(hosts)],
] as const)('a network of kind %s', (_, isPossible, create) => {
  it.runIf(isPossible)('forwards, partitions one direction, delays and heals', async () => {
    network = await create(2);
    await serve(network, 1);
    await isQuick(network);

    await network.shape([{ from: 1, to: 0, delayMs: DELAY_MS }]);
    expect(await echo(network)).toBeGreaterThanOrEqual(DELAY_MS - ROUNDING_MS);
    await network.shape([{ from: 0, to: 1, isCut: true }]);
    await expect(echo(network, SILENCE_MS)).rejects.toThrow('exited with 2');
    await network.shape([
      { from: 1, to: 0, delayMs: 10 },
      { from: 1, to: 0, isCut: true },
    ]);
    await expect(echo(network, SILENCE_MS)).rejects.toThrow('exited with 2');
    await network.shape([]);
    await isQuick(network);
  });

  it.runIf(isPossible)('releases the bytes that a throttle holds when it is healed', async () => {
    network = await create(2);
    const server = await serve(network, 1, SERVER.replace('on(', "on('resume', console.log).on("));
    await network.shape([{ from: 0, to: 1, bytesPerSecond: 10 }]);
    const echoed = echo(network, '15000', { bytes: 1_000 });
    await once(server, 'data');

    await network.shape([]);

    await expect(echoed).resolves.toBeGreaterThan(0);
  });

  it.runIf(isPossible)('delivers delayed bytes after their sender has closed', async () => {
    network = await create(2);
    await serve(network, 1, SERVER.replace('pipe(it)', "on('data', (bytes) => it.end(bytes))"));
    await network.shape([{ from: 1, to: 0, delayMs: DELAY_MS }]);
    expect(await echo(network)).toBeGreaterThanOrEqual(DELAY_MS - ROUNDING_MS);
  });
});

it.runIf(mayUseNamespaces)('an MTU black hole drops only large packets', async () => {
  network = await NamespaceNetwork.create(2);
  await serve(network, 1);
  await network.shape([{ from: 0, to: 1, mtu: 1_400 }]);
  await echo(network);
  await expect(echo(network, SILENCE_MS, { bytes: 4_096 })).rejects.toThrow('exited with 2');
});

it.runIf(mayUseNamespaces)(
  'all peers share the bandwidth of a host, also after healing',
  async () => {
    const slow = (network = await NamespaceNetwork.create(3));
    await serve(slow, 1);
    await slow.limitBandwidth(1, 4_000_000);
    await slow.shape([]);
    const began = performance.now();
    // Each transfer takes a second on its own.
    await Promise.all([0, 2].map((from) => echo(slow, '25000', { bytes: 500_000, from })));
    expect(performance.now() - began).toBeGreaterThan(1_900);
  },
);

it.runIf(mayUseNamespaces)('no namespace is left behind', async () => {
  const made = await NamespaceNetwork.create(2);
  const command = [...made.placement(0).prefix, 'true'];
  await run(command);
  await made.close();
  await made.close();
  await expect(run(command)).rejects.toThrow('No such file');
});

/** @returns the server's output */
async function serve(on: Network, host: number, script = SERVER): Promise<Readable> {
  const { prefix } = on.placement(host);
  const [command = '', ...args] = [...prefix, ...node(script), on.addresses[host] ?? ''];
  const child = spawn(command, args, { stdio: ['ignore', 'pipe', 'inherit'] });
  processes.push(child);
  await once(child.stdout, 'data');
  return child.stdout;
}

/** Checks that a link is not delayed. Polls, because a busy machine can delay single attempts. */
async function isQuick(on: Network): Promise<void> {
  await expect.poll(() => echo(on)).toBeLessThan(DELAY_MS - ROUNDING_MS);
}

/** The round-trip time to host 1, in milliseconds. */
async function echo(
  on: Network,
  timeoutMs = '15000',
  { bytes = 10, from = 0 } = {},
): Promise<number> {
  const { prefix, env } = on.placement(from);
  const variables = Object.entries(env).map(([name, value]) => `${name}=${value}`);
  const command = [...prefix, 'env', ...variables, ...node(CLIENT)];
  return Number(await run([...command, on.addresses[1] ?? '', String(bytes), timeoutMs]));
}

function node(script: string): string[] {
  return [process.execPath, '--input-type=module', '--eval', script];
}
