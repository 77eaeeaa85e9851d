/** Our client under a leader with an unpatched libdqlite, which a Go member runs. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import {
  expectCurrentColumns,
  READS,
  requestCounter,
  STAR,
} from '../../libs/dqlite/src/client/connection/changed-schema.fixture.js';
import { DqliteClient, LeaderConnector } from '../../libs/dqlite/src/client/index.js';
import { BOOTSTRAP_ID } from '../../libs/dqlite/src/native/node-id.js';
import { DqliteProcess } from '../../libs/dqlite/src/process/dqlite-process.js';
import { dialTcp } from '../../libs/dqlite/src/transport/dial.js';
import {
  expectManyParameters,
  PARAMETER_COUNTS,
} from '../../libs/dqlite/test/engine/many-parameters.fixture.js';
import { temporaryFolder } from '../../libs/engine/support/folder.fixture.js';
import {
  checkRegisters,
  type RegisterCall,
  type RegisterOperation,
} from '../faults/checkers/register.js';
import { freeAddresses } from '../support/addresses.js';
import { isDebian, unpatchedLibraryFile } from '../support/debian-library.js';
import { eventually } from '../support/eventually.js';

const NETWORK_LATENCY_MS = 200;
const WAIT_MS = 60_000;

/** Starts two voters. The unpatched one leads. */
async function mixedCluster() {
  const library = await unpatchedLibraryFile();
  const [first = '', second = ''] = await freeAddresses(2);
  const unpatched = { id: BOOTSTRAP_ID, address: first, role: 'voter' } as const;
  const pinned = { id: 2n, address: second, role: 'voter' } as const;
  const servers = () => [unpatched, pinned];
  const [theirs, ours] = [await temporaryFolder(), await temporaryFolder()];

  const program = join(import.meta.dirname, 'unpatched-node.mjs');
  const args = [program, library, unpatched.id, first, theirs, NETWORK_LATENCY_MS].map(String);
  const child = spawn(process.execPath, args, { stdio: ['pipe', 'inherit', 'inherit'] });
  const exited = once(child, 'exit');
  const host = new DqliteProcess();
  const requests = requestCounter();
  const reader = new DqliteClient({ dial: requests.dial, servers, database: 'test', poolSize: 1 });
  const other = new DqliteClient({ dial: dialTcp, servers, database: 'test' });
  onTestFinished(async () => {
    await Promise.all([reader.close(), other.close()]);
    child.kill('SIGKILL');
    await Promise.all([exited, host.stop()]);
  });
  await host.start({
    ...pinned,
    directory: ours,
    transport: { kind: 'tcp' },
    networkLatencyMs: NETWORK_LATENCY_MS,
  });

  const connector = new LeaderConnector({ dial: dialTcp, servers });
  const founder = await connector.connect({ deadlineMs: WAIT_MS });
  onTestFinished(() => founder.close());
  await founder.add(pinned.id, pinned.address);
  await founder.assign(pinned.id, 'voter');

  const transferTo = ({ id, address }: typeof unpatched | typeof pinned) =>
    eventually(`${address} to lead`, WAIT_MS, async () => {
      const leader = await connector.connect();
      try {
        if (leader.address !== address) await leader.transfer(id);
        expect(leader.address).toBe(address);
      } finally {
        leader.close();
      }
    });
  return { unpatched, pinned, host, reader, other, requests, transferTo };
}

describe.runIf(isDebian)("with upstream's libdqlite", () => {
  it('the client applies its workarounds only while the unpatched node leads', async () => {
    const { unpatched, pinned, reader, other, requests, transferTo } = await mixedCluster();

    for (const leader of [unpatched, pinned, unpatched]) {
      await transferTo(leader);

      for (const read of Object.values(READS)) await expectCurrentColumns(reader, other, read);
      expect(await requests.during(() => reader.query(STAR, [], { consistency: 'leader' }))).toBe(
        leader === pinned ? 1 : 4,
      );
    }
  });

  it('statements with many parameters work on every path', async () => {
    const { unpatched } = await mixedCluster();
    const servers = () => [unpatched];
    const client = new DqliteClient({
      dial: dialTcp,
      servers,
      database: 'test',
      groupCommit: true,
    });
    onTestFinished(() => client.close());

    for (const count of PARAMETER_COUNTS) await expectManyParameters(client, count);

    expect(client.stats.localReads).toBe(0);
  });

  it('a default read fails on an unpatched leader without a quorum', async () => {
    const { host, reader } = await mixedCluster();
    // The second confirmation stores the same value as the first.
    for (let i = 0; i < 2; i++) await reader.query('SELECT 1');
    // Kill the process, because a graceful stop waits for a voter to replace it.
    process.kill(Number(host.pid), 'SIGKILL');
    await host.stop();

    const unconfirmed = await reader.query('SELECT 1', [], { consistency: 'leader' });

    expect(unconfirmed.rows).toEqual([[1]]);
    await expect(reader.query('SELECT 1', [], { deadlineMs: 500 })).rejects.toThrow('quorum');
  });

  it('default reads are linearizable while the leadership moves between both nodes', async () => {
    const { unpatched, pinned, reader, other, transferTo } = await mixedCluster();
    await other.exec('CREATE TABLE register (value INTEGER)');
    await other.exec('INSERT INTO register VALUES (NULL)');
    const history: RegisterOperation[] = [];
    const stop = new AbortController();
    const repeat = async (client: number, next: () => RegisterCall): Promise<void> => {
      while (!stop.signal.aborted) {
        const [call, began] = [next(), performance.now()];
        const running =
          call.kind === 'read'
            ? reader.query('SELECT value FROM register').then(({ rows }) => rows[0]?.[0] as number)
            : other.exec('UPDATE register SET value = ?', [call.value]).then(() => null);
        const outcome = await running.then(
          (result) => ({ outcome: 'ok', result }) as const,
          (error) => ({ outcome: 'unknown', reason: String(error) }) as const,
        );
        history.push({ client, call, began, ended: performance.now(), ...outcome });
      }
    };
    const reads = () =>
      history.filter((it) => it.call.kind === 'read' && it.outcome === 'ok').length;
    const clients = [
      repeat(0, () => ({ kind: 'read', key: 'only' })),
      repeat(1, () => ({ kind: 'write', key: 'only', value: history.length })),
    ];

    try {
      for (const leader of [unpatched, pinned, unpatched]) {
        await transferTo(leader);
        await expect.poll(reads, { timeout: WAIT_MS }).toBeGreaterThan(reads() + 20);
      }
    } finally {
      stop.abort();
      await Promise.all(clients);
    }

    expect(checkRegisters(history)).toMatchObject({ violations: [], undecided: [] });
  });
});
