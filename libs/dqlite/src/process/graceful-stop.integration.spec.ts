/** A request of another member is still on its way when the former leader stops. The new leader must run it. */
import type { Duplex } from 'node:stream';
import { expect, it, onTestFinished } from 'vitest';
import { DqliteClient, DqliteConnection } from '../client/index.js';
import { eventually } from '../native/node.fixture.js';
import { selfSigned } from '../transport/certificates.fixture.js';
import { dialTunnel } from '../transport/dial.js';
import type { Dial } from '../values.js';
import { DqliteProcess } from './dqlite-process.js';
import { clusterIdentity, startMember } from './member.fixture.js';

const LATE = 'late request';
const WAIT = { deadlineMs: 60_000 };

/** Starts three voters. The first is the leader. */
async function startVoters(speaksAlpn: boolean) {
  const cluster = clusterIdentity();
  const identity = selfSigned('member');
  const start = async (id?: bigint) => {
    const options = { id, speaksAlpn, networkLatencyMs: 200 };
    const member = await startMember(new DqliteProcess(), cluster, [identity], identity, options);
    onTestFinished(() => member.close());
    return member;
  };
  const members = await Promise.all([start(), start(2n), start(3n)]);
  const [leader, ...followers] = members;
  const dial: Dial = (address, signal) =>
    dialTunnel({ address, identity, trusted: cluster.certificate, signal });
  const admin = await DqliteConnection.connect({ dial, address: leader.address });
  await eventually('a leader', async () => (await admin.leader()) !== undefined);
  for (const { id, address } of followers) {
    await admin.add(id, address);
    await admin.assign(id, 'voter');
  }
  const servers = () => members.map(({ id, address }) => ({ id, address, role: 'voter' as const }));
  const stopLeader = async () => {
    await eventually('the transfer', () => admin.transfer(2n).then(() => true));
    await leader.host.stop();
  };
  return { dial, servers, leader, stopLeader };
}

/** Holds back the first request that contains {@link LATE} until the node sends something unasked. */
function holdRequest(stream: Duplex, onHeld: () => void): Duplex {
  const write = stream.write.bind(stream);
  stream.write = (chunk) => {
    if (!chunk.includes(LATE)) return write(chunk);
    stream.prependOnceListener('data', () => write(chunk));
    onHeld();
    return true;
  };
  return stream;
}

it.each([
  ['selected by ALPN', true],
  ['accepted over HTTP', false],
])('runs a write exactly once on a connection that was %s', async (_name, speaksAlpn) => {
  const { dial, servers, leader, stopLeader } = await startVoters(speaksAlpn);
  let onHeld: () => void;
  const held = new Promise<void>((resolve) => (onHeld = resolve));
  const client = new DqliteClient({
    database: 'test',
    servers,
    silenceMs: WAIT.deadlineMs,
    dial: async (address, signal) => {
      const stream = await dial(address, signal);
      return address === leader.address ? holdRequest(stream, onHeld) : stream;
    },
  });
  onTestFinished(() => client.close());
  await client.exec('CREATE TABLE t (a)', [], WAIT);

  const writing = client.exec('INSERT INTO t VALUES (?)', [LATE], WAIT);
  await Promise.all([writing, held.then(stopLeader)]);

  expect((await client.query('SELECT a FROM t', [], WAIT)).rows).toEqual([[LATE]]);
});
