/** Tests how a leader whose application hangs chooses its successor. */
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { BOOTSTRAP_ID } from '../native/node-id.js';
import { freeAddress, temporaryDirectory } from '../native/node.fixture.js';
import { leaderOf } from '../native/raw-client.fixture.js';
import { NodeRunner } from './node-runner.js';

const STILL_HUNG = new AbortController().signal;
const VOTER = 0;
/** The type of the first request of a Raft connection, and its offset behind the protocol version. */
const [CONNECT, TYPE_OFFSET] = [11, 12];

const portOf = (address: string) => Number(address.split(':')[1]);

async function startNode(id: bigint) {
  const [runner, directory, address] = [
    new NodeRunner(),
    temporaryDirectory(),
    await freeAddress(),
  ];
  onTestFinished(async () => {
    await runner.stop();
    directory.remove();
  });
  await runner.start({ id, address, directory: directory.path, transport: { kind: 'tcp' } });
  return { runner, id, address };
}

async function startVoters() {
  const nodes = [await startNode(BOOTSTRAP_ID), await startNode(2n), await startNode(3n)] as const;
  const leader = await leaderOf([nodes[0].address]);
  onTestFinished(() => leader.close());
  for (const { id, address } of nodes.slice(1)) {
    await leader.add(id, address);
    await leader.assign(id, VOTER);
  }
  return nodes;
}

type Node = Awaited<ReturnType<typeof startNode>>;

async function leaderAmong(nodes: readonly Node[]): Promise<string> {
  const leader = await leaderOf(nodes.map(({ address }) => address));
  return (await leader.leader().finally(() => leader.close())).address;
}

/** Stops a node, and passes the connections to its address to `accept`. */
async function replace({ runner, address }: Node, accept: (socket: Socket) => void): Promise<void> {
  await runner.stop();
  const server = createServer((socket) => accept(socket.on('error', () => socket.destroy())));
  onTestFinished(() => void server.close());
  await once(server.listen(portOf(address), '127.0.0.1'), 'listening');
}

it('passes leadership through all voters in turn', async () => {
  const nodes = await startVoters();
  const leaders: string[] = [];

  for (const { runner } of nodes) {
    await runner.giveUpLeadership(STILL_HUNG);
    leaders.push(await leaderAmong(nodes));
  }

  expect(leaders).toEqual([nodes[1].address, nodes[2].address, nodes[0].address]);
});

it('skips a voter that does not respond', async () => {
  const [first, second, third] = await startVoters();
  await replace(second, (socket) => socket.resume());

  await first.runner.giveUpLeadership(STILL_HUNG);

  expect(await leaderAmong([first, third])).toBe(third.address);
});

it('tries the next voter if one responds to clients but receives no Raft messages', async () => {
  const [first, second, third] = await startVoters();
  await replace(second, function accept(socket) {
    const head: Buffer | null = socket.read(TYPE_OFFSET + 1);
    if (head === null) return void socket.once('readable', () => accept(socket));
    if (head[TYPE_OFFSET] === CONNECT) return void socket.resume();
    const local = connect(portOf(third.address), '127.0.0.1').on('error', () => socket.destroy());
    local.write(head);
    socket.pipe(local).pipe(socket);
  });

  await first.runner.giveUpLeadership(STILL_HUNG);

  expect(await leaderAmong([first, third])).toBe(third.address);
});

it('remains the leader if the application has responded meanwhile', async () => {
  const nodes = await startVoters();

  await nodes[0].runner.giveUpLeadership(AbortSignal.abort());

  expect(await leaderAmong(nodes)).toBe(nodes[0].address);
});
