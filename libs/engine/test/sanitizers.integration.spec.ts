/** Three nodes under sanitizers, with shared commits, local reads, aborted statements, leadership transfers and restarts. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { dialTcp, DqliteClient, DqliteConnection, isDqliteError } from '@microcluster/dqlite';
import { freeAddress } from '@microcluster/dqlite/free-address';
import { BOOTSTRAP_ID } from '@microcluster/dqlite/internal';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { TEST_FOLDER, useBuilder, type Build } from './build.fixture.js';

const SANITIZERS = ['address,undefined', 'thread'];
const SANITIZER_OPTIONS = {
  UBSAN_OPTIONS: 'print_stacktrace=1',
  TSAN_OPTIONS: `suppressions='${join(TEST_FOLDER, 'thread-sanitizer.supp')}'`,
};
/** Acknowledged transactions between two faults. A count instead of a duration gives a slow machine the same test. */
const TRANSACTIONS_PER_STEP = 150;
const STOP_TIMEOUT_MS = 30_000;
const LEADER_TIMEOUT_MS = 60_000;
const ENDLESS_ROWS = 'WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n)';

interface Member {
  readonly id: bigint;
  readonly address: string;
  readonly role: 'voter';
  readonly directory: string;
}

class SanitizedCluster {
  readonly members: Member[] = [];
  /** The standard error of all nodes, and a line for each abnormal exit. */
  diagnostics = '';
  readonly #build: Build;
  readonly #stops = new Map<Member, () => Promise<void>>();

  constructor(build: Build) {
    this.#build = build;
  }

  async form(): Promise<void> {
    for (const id of [BOOTSTRAP_ID, 2n, 3n]) {
      const directory = await mkdtemp(join(this.#build.tree, 'tmp', 'node-'));
      const member = { id, address: await freeAddress(), role: 'voter', directory } as const;
      this.members.push(member);
      await this.start(member);
      if (id === BOOTSTRAP_ID) continue;
      await this.#onLeader((leader) => leader.add(id, member.address));
      await this.#onLeader((leader) => leader.assign(id, 'voter'));
    }
  }

  async start(member: Member): Promise<void> {
    // TSan does not support the address space randomization of recent kernels.
    const args = ['-R', './node-host', String(member.id), member.address, member.directory];
    const env = { ...this.#build.env, ...SANITIZER_OPTIONS };
    const child = spawn('setarch', args, { cwd: this.#build.tree, env });
    child.stderr.setEncoding('utf8').on('data', (text: string) => (this.diagnostics += text));
    child.once('close', (code, signal) => {
      if (code !== 0) this.diagnostics += `Node ${member.id} exited with ${code ?? signal}\n`;
    });
    const closed = once(child, 'close');
    this.#stops.set(member, async () => {
      const timer = setTimeout(() => child.kill('SIGKILL'), STOP_TIMEOUT_MS);
      child.stdin.destroy();
      await closed.finally(() => clearTimeout(timer));
    });
    await Promise.race([once(child.stdout, 'data'), closed]);
  }

  async stop(members: readonly Member[] = this.members): Promise<void> {
    await Promise.all(members.map(async (member) => this.#stops.get(member)?.()));
  }

  transferTo({ id }: Member): Promise<void> {
    return this.#onLeader(async (leader) => {
      if ((await leader.leader())?.id !== id) await leader.transfer(id);
    });
  }

  /** Retries `request` until it succeeds on the current leader. */
  async #onLeader(request: (leader: DqliteConnection) => Promise<void>): Promise<void> {
    const attempt = async (address: string): Promise<void> => {
      const connection = await DqliteConnection.connect({ dial: dialTcp, address });
      try {
        if ((await connection.leader())?.address !== address) throw new Error('Not the leader');
        await request(connection);
      } finally {
        connection.close();
      }
    };
    await vi.waitFor(() => Promise.any(this.members.map(({ address }) => attempt(address))), {
      timeout: LEADER_TIMEOUT_MS,
    });
  }
}

/** Each operation runs in a loop on its own client, so that the writers meet in the leader's write queue. */
function operations(acknowledged: number[]): ((client: DqliteClient) => Promise<unknown>)[] {
  let lastId = 0;
  const insert = (sharedCommit: boolean) => async (client: DqliteClient) => {
    const id = ++lastId;
    await client.transaction(
      async (lease) => {
        await lease.exec('INSERT INTO items VALUES (?, randomblob(2000))', [id]);
        await lease.exec('UPDATE total SET n = n + 1');
      },
      { sharedCommit },
    );
    acknowledged.push(id);
  };
  // Limits the rate of an operation, so that it leaves time for the shared commits. No assertion depends on the pause.
  const occasionally =
    (operation: (client: DqliteClient) => Promise<unknown>) => async (client: DqliteClient) => {
      await sleep(100);
      await operation(client);
    };
  const abortSoon = () => ({ signal: AbortSignal.timeout(30) });
  return [
    insert(true),
    insert(true),
    insert(true),
    occasionally(insert(false)),
    occasionally((client) => client.query('SELECT count(*), sum(length(data)) FROM items')),
    occasionally((client) =>
      client.query(`${ENDLESS_ROWS} SELECT count(*) FROM n`, [], abortSoon()),
    ),
    occasionally((client) =>
      client.exec(`${ENDLESS_ROWS} UPDATE total SET n = (SELECT count(*) FROM n)`, [], abortSoon()),
    ),
    // Allocates enough for the leader to measure its memory.
    occasionally((client) =>
      client.exec('UPDATE total SET n = n WHERE length(hex(zeroblob(1e6)))'),
    ),
    // Rolls back, because `total` has no such column.
    occasionally((client) =>
      client.transaction((lease) => lease.exec('DELETE FROM items; SELECT missing FROM total'), {
        sharedCommit: true,
      }),
    ),
  ];
}

/** Adds the number of missing items in each snapshot to `differences`. It leaves a statement running when it disconnects. */
async function readLocally({ address }: Member, differences: Set<unknown>): Promise<void> {
  await sleep(300);
  const connection = await DqliteConnection.connect({ dial: dialTcp, address });
  try {
    connection.enablePositions();
    await connection.openLocal('stress', {});
    await connection.exec('PRAGMA cache_size = 10');
    await connection.exec('BEGIN');
    for (let i = 0; i < 10; i++) {
      const { rows } = await connection.query(
        'SELECT n - (SELECT count(data) FROM items) FROM total',
      );
      differences.add(rows[0]?.[0]);
    }
    await connection.query(`${ENDLESS_ROWS} SELECT count(data) FROM n CROSS JOIN items`, [], {
      deadlineMs: 30,
    });
  } finally {
    connection.close();
  }
}

describe('the engine under sanitizers', () => {
  const buildPrograms = useBuilder();

  it.for(SANITIZERS)('keeps every acknowledged write without a report from %s', async (name) => {
    const cluster = new SanitizedCluster(
      await buildPrograms(['node-host'], `-O1 -g -fno-omit-frame-pointer -fsanitize=${name}`),
    );
    // A report also explains a failure that ends the test early, so it is checked on every path.
    onTestFinished(async () => {
      await cluster.stop();
      expect(cluster.diagnostics).toBe('');
    });
    const connect = (): DqliteClient => {
      const servers = () => cluster.members;
      const client = new DqliteClient({ dial: dialTcp, servers, database: 'stress' });
      onTestFinished(() => client.close());
      return client;
    };
    await cluster.form();
    const client = connect();
    await client.exec(
      'CREATE TABLE items (id INTEGER PRIMARY KEY, data); CREATE TABLE total AS SELECT 0 AS n',
    );

    const acknowledged: number[] = [];
    const load = new AbortController();
    const differences = new Set<unknown>();
    const readers = cluster.members.map((member) => () => readLocally(member, differences));
    const loops = [...operations(acknowledged), ...readers].map(async (operation) => {
      const own = connect();
      while (!load.signal.aborted) {
        await operation(own).catch((error: unknown) => {
          if (!isDqliteError(error)) throw error;
        });
      }
    });
    // After a timeout, the loops would spin on their closed clients. These hooks run in reverse order.
    onTestFinished(() => load.abort());
    const progress = () =>
      expect
        .poll(() => acknowledged.length)
        .toBeGreaterThan(acknowledged.length + TRANSACTIONS_PER_STEP);
    try {
      for (const member of cluster.members) {
        await cluster.transferTo(member);
        await progress();
        await cluster.stop([member]);
        await progress();
        await cluster.start(member);
        await progress();
      }
    } finally {
      load.abort();
      await Promise.all(loops);
    }
    expect([...differences]).toEqual([0]);

    for (const member of cluster.members) {
      await cluster.transferTo(member);
      const { rows } = await client.query('SELECT id FROM items');
      const stored = new Set(rows.map(([id]) => Number(id)));
      expect(acknowledged.filter((id) => !stored.has(id))).toEqual([]);
      expect((await client.query('SELECT n FROM total')).rows).toEqual([[stored.size]]);
      expect((await client.query('PRAGMA integrity_check')).rows).toEqual([['ok']]);
    }
  });
});
