/** A host loses power in the middle of a write transaction. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { Daemon } from '../support/daemon.js';
import { NamespaceNetwork } from './cluster/network/namespace-network.js';

const TIMEOUT_MS = 300_000;
const CLIENT = join(import.meta.dirname, 'cluster/vanishing-client.mjs');

const whyNot = await NamespaceNetwork.create(1).then(
  (network) => network.close(),
  (error: unknown) => `network namespaces cannot be made: ${String(error)}`,
);

it.for([
  ['one of our members, waiting for a response', 'ours', 'waits'],
  ['a Go member, waiting for a response', 'go', 'waits'],
  ['a Go member, between two statements', 'go', 'rests'],
])(
  'other writers are blocked for less than the statement timeout: %s',
  { timeout: TIMEOUT_MS },
  async ([, ...how], { skip }) => {
    if (whyNot !== undefined) skip(whyNot);
    await using network = await NamespaceNetwork.create(2);
    const directory = await mkdtemp(join(tmpdir(), 'power-cut-'));
    const { prefix } = network.placement(0);
    const daemon = new Daemon({
      name: 'stays',
      address: network.addresses[0] ?? '',
      stateDir: join(directory, 'state'),
      logFile: join(directory, 'log'),
      prefix,
    });
    const [command = '', ...more] = network.placement(1).prefix;
    let client: ChildProcess | undefined;
    try {
      await daemon.start();
      await daemon.bootstrap();
      const args = [...more, process.execPath, CLIENT, daemon.address, daemon.stateDir, ...how];
      const { stdout } = (client = spawn(command, args, { stdio: ['ignore', 'pipe', 'inherit'] }));
      const output: string[] = [];
      stdout.on('data', (text: Buffer) => output.push(text.toString().trim()));
      await once(stdout, 'data', { signal: AbortSignal.timeout(60_000) });

      await network.shape([
        { from: 0, to: 1, isCut: true },
        { from: 1, to: 0, isCut: true },
      ]);
      const reply = await daemon.request('POST', '/1.0/items', { name: 'after the power cut' });

      expect(reply).toMatchObject({ status: 200 });
      expect(output).toEqual(['begun']);
    } finally {
      client?.kill('SIGKILL');
      await daemon.destroy();
      await rm(directory, { recursive: true, force: true });
    }
  },
);
