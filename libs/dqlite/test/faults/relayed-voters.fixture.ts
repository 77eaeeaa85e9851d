/** Three voters with real database processes, and a relay in each direction between two of them. */
import { afterEach } from 'vitest';
import {
  DqliteClient,
  DqliteConnection,
  type DqliteClientOptions,
} from '../../src/client/index.js';
import { eventually } from '../../src/native/node.fixture.js';
import { readVote } from '../../src/native/raft-vote.js';
import { selfSigned } from '../../src/transport/certificates.fixture.js';
import { DqliteProcess } from '../../src/process/dqlite-process.js';
import { clusterIdentity, startMember, type Member } from '../../src/process/member.fixture.js';
import { Relay } from './relay.fixture.js';

export const ENDLESS_QUERY =
  'WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT count(*) FROM n';

const cleanups: (() => unknown)[] = [];

afterEach(() => keepAfterTest()());

/** Keeps everything that was started so far, for several tests. @returns a function that stops it */
export function keepAfterTest(): () => Promise<void> {
  const kept = cleanups.splice(0).toReversed();
  return async () => {
    for (const cleanUp of kept) await cleanUp();
  };
}

export class RelayedVoter {
  readonly #relays = new Map<RelayedVoter, Relay>();

  constructor(
    readonly member: Member,
    readonly process: DqliteProcess,
  ) {}

  get address(): string {
    return this.member.address;
  }

  /** The relay of the connections that this voter opens to `other`. */
  to(other: RelayedVoter): Relay {
    const relay = this.#relays.get(other);
    if (relay === undefined) throw new Error('a voter has no relay to itself');
    return relay;
  }

  /** Both directions of every link of this voter. */
  get links(): readonly Relay[] {
    return [...this.#relays].flatMap(([other, relay]) => [relay, other.to(this)]);
  }

  /** Connects directly to this voter's engine, bypassing the relays. The connection is closed after the test. */
  async connect(database?: string): Promise<DqliteConnection> {
    const connection = await DqliteConnection.connect({
      address: this.address,
      dial: (_, signal) => this.process.dialLocal(signal),
    });
    cleanups.push(() => connection.close());
    if (database !== undefined) await connection.open(database);
    return connection;
  }

  /** The address of the leader that this voter knows; `undefined` if it knows none or does not respond. */
  async leader(): Promise<string | undefined> {
    const connection = await this.connect().catch(() => undefined);
    const leader = await connection?.leader({ deadlineMs: 1_000 }).catch(() => undefined);
    connection?.close();
    return leader?.address;
  }

  async term(): Promise<bigint> {
    return (await readVote(this.member.directory)).term;
  }

  /** Kills the database process. `process.resume()` starts it again. */
  async kill(): Promise<void> {
    this.process.suspend();
    await eventually('the process to exit', () => this.process.pid === undefined);
  }

  async relayTo(others: readonly RelayedVoter[], all: readonly RelayedVoter[]): Promise<void> {
    const routes: Record<string, string> = {};
    for (const other of others) {
      const relay = await Relay.to(other.address);
      cleanups.push(() => relay.close());
      this.#relays.set(other, relay);
      routes[other.address] = relay.address;
    }
    const trust = this.member.trustOf(all.map(({ member }) => member.identity));
    await this.process.updateTrust({ ...trust, routes });
  }
}

/** Starts the voters. The first leads, and the database `test` has a table `t (a, b)`. The others are sorted by address. */
export async function relayedVoters(
  networkLatencyMs: number,
): Promise<readonly [RelayedVoter, RelayedVoter, RelayedVoter]> {
  const cluster = clusterIdentity();
  const start = async (name: string, id?: bigint): Promise<RelayedVoter> => {
    const host = new DqliteProcess();
    const identity = selfSigned(name);
    const options = { networkLatencyMs, ...(id && { id }) };
    const member = await startMember(host, cluster, [identity], identity, options);
    cleanups.push(() => {
      // An engine that is stuck in a statement would delay a graceful stop.
      host.suspend();
      return member.close();
    });
    return new RelayedVoter(member, host);
  };
  const all = [await start('a'), await start('b', 2n), await start('c', 3n)] as const;
  for (const voter of all) {
    await voter.relayTo(
      all.filter((other) => other !== voter),
      all,
    );
  }
  const [leader, b, c] = all;
  await leaderAmong([leader]);
  const admin = await leader.connect('test');
  for (const { member } of [b, c]) {
    await admin.add(member.id, member.address);
    await admin.assign(member.id, 'voter');
  }
  await admin.exec('CREATE TABLE t (a, b)');
  for (const follower of [b, c]) {
    await eventually('a follower', async () => (await follower.leader()) === leader.address);
  }
  return b.address < c.address ? [leader, b, c] : [leader, c, b];
}

/** Waits until one of `voters` leads, and returns it. */
export async function leaderAmong(
  voters: readonly RelayedVoter[],
  deadlineMs?: number,
): Promise<RelayedVoter> {
  let found: RelayedVoter | undefined;
  const check = async (): Promise<boolean> => {
    for (const voter of voters) if ((await voter.leader()) === voter.address) found = voter;
    return found !== undefined;
  };
  await eventually('an election', check, deadlineMs);
  return found as RelayedVoter;
}

/** A client that reaches `voters` directly, bypassing the relays. It is closed after the test. */
export function clientOf(
  voters: readonly RelayedVoter[],
  options: Partial<DqliteClientOptions> = {},
): DqliteClient {
  const client = new DqliteClient({
    database: 'test',
    servers: () => voters.map(({ address }) => ({ address, role: 'voter' })),
    dial: async (address, signal) => {
      const voter = voters.find((candidate) => candidate.address === address);
      if (voter === undefined) throw new Error(`${address} is unreachable`);
      return voter.process.dialLocal(signal);
    },
    ...options,
  });
  cleanups.push(() => client.close());
  return client;
}

/** A statement that writes one row of a megabyte, `count` times. */
export function insertMegabytes(count: number): string {
  return `WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${count})
    INSERT INTO t SELECT 'ballast', zeroblob(1000000) FROM n`;
}
