/** Voters in tunnel mode, each with a separate database process. */
import { afterEach } from 'vitest';
import { eventually } from '../../native/node.fixture.js';
import { RawClient } from '../../native/raw-client.fixture.js';
import type { TlsIdentity } from '../../node-host.js';
import { timeLimit } from '../../time-limit.js';
import { selfSigned } from '../../transport/certificates.fixture.js';
import { DqliteProcess } from '../dqlite-process.js';
import { clusterIdentity, startMember, type Member } from '../member.fixture.js';

export interface Voter extends Member {
  readonly process: DqliteProcess;
}

const voters: Voter[] = [];
const clients: RawClient[] = [];
/** The IDs of the frozen database processes. */
const frozen = new Set<number>();

afterEach(async () => {
  for (const pid of frozen) unfreeze(pid);
  for (const client of clients.splice(0)) client.close();
  await Promise.all(voters.splice(0).map((voter) => voter.close()));
});

/**
 * Freezes a voter's database process. Its connections stay open, but it sends nothing.
 *
 * @returns the process ID, for {@link unfreeze}
 */
export function freeze(voter: Voter): number {
  const { pid } = voter.process;
  if (pid === undefined) throw new Error('no process');
  process.kill(pid, 'SIGSTOP');
  frozen.add(pid);
  return pid;
}

/** Resumes a frozen process. The cleanup after each test resumes all of them. */
export function unfreeze(pid: number): void {
  frozen.delete(pid);
  process.kill(pid, 'SIGCONT');
}

/** Connects a client to a voter's database process. The client is closed after the test. */
export async function clientOf(voter: Voter): Promise<RawClient> {
  const client = new RawClient(await voter.host.dialLocal(timeLimit(60_000)));
  clients.push(client);
  return client;
}

/**
 * Starts the voters, which are stopped after the test. The first is the leader and has a table `t (a)`. `client` is
 * connected to it.
 */
export async function startVoters(
  networkLatencyMs: number,
  count = 3,
): Promise<{
  readonly leader: Voter;
  readonly others: readonly Voter[];
  readonly client: RawClient;
  readonly identities: readonly TlsIdentity[];
}> {
  const cluster = clusterIdentity();
  const identities = Array.from({ length: count + 1 }, (_, at) => selfSigned(`member${at}`));
  for (const [at, identity] of identities.slice(0, count).entries()) {
    const host = new DqliteProcess();
    const member = await startMember(host, cluster, identities, identity, {
      networkLatencyMs,
      ...(at > 0 && { id: BigInt(at + 1) }),
    });
    voters.push({ ...member, process: host });
  }
  const [leader, ...others] = voters;
  if (leader === undefined) throw new Error('no members');
  const client = await clientOf(leader);
  await eventually('leadership', async () => (await client.leader()).address === leader.address);
  for (const { id, address } of others) {
    await client.add(id, address);
    await client.assign(id, 0);
  }
  await client.openWarm('test');
  await client.exec('CREATE TABLE t (a)');
  return { leader, others, client, identities };
}
