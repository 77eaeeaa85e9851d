/** Network faults: partitions of several shapes, delay, packet loss and limited bandwidth. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Link, LinkCondition } from '../../cluster/network/index.js';
import {
  always,
  LEADER_TIMEOUT_MS,
  take,
  takeFollower,
  takeLeader,
  type Fault,
  type FaultContext,
} from '../fault.js';

/** Long enough for the operations of paused clients to finish, unless another fault delays them. */
const DRAIN_MS = 500;
/** Long enough for the other members to elect a leader and write, unless another fault delays them. */
const FAILOVER_MS = 8_000;
/** Heartbeats and probes fit into a packet of this size, but a database page does not. */
const BLACK_HOLE_MTU = 1_400;
/** Enough for heartbeats and probes, but not for the workloads' entries. */
const STARVED_BYTES_PER_SECOND = 10_000;

const both = (one: number, other: number): Link[] => [
  { from: one, to: other },
  { from: other, to: one },
];

const hostsOf = ({ cluster }: FaultContext): number[] => cluster.members.map(({ host }) => host);

export const allLinks = (hosts: readonly number[]): Link[] =>
  hosts.flatMap((from) => hosts.filter((to) => to !== from).map((to) => ({ from, to })));

function onLinks(
  name: string,
  choose: (context: FaultContext) => readonly LinkCondition[] | Promise<readonly LinkCondition[]>,
): Fault {
  return {
    name,
    concerns: 'network',
    isPossible: always,
    async begin(context) {
      const conditions = await choose(context);
      if (conditions.some(({ isCut }) => isCut)) context.isPartitioned = true;
      return context.cluster.breakLinks(conditions);
    },
  };
}

export const cut = (links: readonly Link[]): LinkCondition[] =>
  links.map((link) => ({ ...link, isCut: true }));

export const between = (some: readonly number[], others: readonly number[]): Link[] =>
  some.flatMap((one) => others.flatMap((other) => both(one, other)));

async function leaderAlone(context: FaultContext): Promise<LinkCondition[]> {
  return alone(context, (await takeLeader(context)).host);
}

/**
 * Partitions the leader while only its own clients write. Their transactions then read commits that will be lost.
 * Otherwise the write lock usually passes to an unreachable member, and no further transaction begins.
 */
const PARTITION_WRITING_LEADER: Fault = {
  name: 'partition-writing-leader',
  concerns: 'network',
  isPossible: always,
  async begin(context) {
    const leader = await takeLeader(context);
    const others = context.cluster.members.filter((member) => member !== leader);
    for (const member of others) member.areClientsPaused = true;
    try {
      await sleep(DRAIN_MS);
      return await context.cluster.breakLinks(alone(context, leader.host));
    } finally {
      for (const member of others) member.areClientsPaused = false;
    }
  },
};

/**
 * Partitions the leader, and freezes it during the failover. It then resumes as a leader with stale data. Without the
 * freeze, it usually steps down before its successor has acknowledged a write.
 */
const PARTITION_FROZEN_LEADER: Fault = {
  name: 'partition-frozen-leader',
  concerns: 'network',
  isPossible: always,
  async begin(context) {
    const leader = await takeLeader(context);
    leader.signalAll('SIGSTOP');
    try {
      const heal = await context.cluster.breakLinks(alone(context, leader.host));
      await sleep(FAILOVER_MS);
      return heal;
    } finally {
      leader.signalAll('SIGCONT');
    }
  },
};

function alone(context: FaultContext, host: number): LinkCondition[] {
  return cut(
    between(
      [host],
      hostsOf(context).filter((it) => it !== host),
    ),
  );
}

/** A partial partition: both members still reach all others. */
async function leaderFromFollower(context: FaultContext): Promise<LinkCondition[]> {
  return cut(both((await takeLeader(context)).host, (await takeFollower(context)).host));
}

/** The links to any member but the leader, including a witness. */
async function linksToFollower(context: FaultContext): Promise<Link[]> {
  const leader = await context.cluster.leader(LEADER_TIMEOUT_MS);
  const { host } = take(
    context,
    context.cluster.members.filter((member) => member !== leader),
  );
  return allLinks(hostsOf(context)).filter(({ to }) => to === host);
}

/** One follower responds to small requests, but receives no entries. */
const MTU_BLACK_HOLE: Fault = {
  ...onLinks('mtu-black-hole', async (context) =>
    (await linksToFollower(context)).map((link) => ({ ...link, mtu: BLACK_HOLE_MTU })),
  ),
  isPossible: ({ network }) => network.kind === 'namespaces',
};

/** One follower receives entries, but falls further and further behind. */
async function starved(context: FaultContext): Promise<LinkCondition[]> {
  const links = await linksToFollower(context);
  return links.map((link) => ({ ...link, bytesPerSecond: STARVED_BYTES_PER_SECOND }));
}

function halves(context: FaultContext): LinkCondition[] {
  const hosts = context.random.shuffled(hostsOf(context));
  const middle = Math.ceil(hosts.length / 2);
  return cut(between(hosts.slice(0, middle), hosts.slice(middle)));
}

/** Each host reaches only its neighbors, so every host sees a quorum and no two see the same one. */
function ring(context: FaultContext): LinkCondition[] {
  const hosts = context.random.shuffled(hostsOf(context));
  const links = hosts.flatMap((one, at) =>
    hosts
      .slice(at + 1)
      .filter((_, offset) => {
        const distance = offset + 1;
        return distance !== 1 && distance !== hosts.length - 1;
      })
      .flatMap((other) => both(one, other)),
  );
  // A ring of three is fully connected. Use a chain instead, in which only the middle host reaches both others.
  const [first = 0, , last = 0] = hosts;
  return cut(links.length === 0 ? both(first, last) : links);
}

/** One host receives nothing, but its own packets arrive. */
function oneWay(context: FaultContext): LinkCondition[] {
  const [deaf = 0, ...others] = context.random.shuffled(hostsOf(context));
  return cut(others.map((from) => ({ from, to: deaf })));
}

function slow(context: FaultContext): LinkCondition[] {
  const delayMs = context.random.integer(50, 400);
  return allLinks(hostsOf(context)).map((link) => ({ ...link, delayMs }));
}

/** Members on two sides of a continent: a round trip takes 100 ms. */
function distant(context: FaultContext): LinkCondition[] {
  return allLinks(hostsOf(context)).map((link) => ({ ...link, delayMs: 50 }));
}

function narrow(context: FaultContext): LinkCondition[] {
  const bytesPerSecond = context.random.integer(20_000, 200_000);
  return allLinks(hostsOf(context)).map((link) => ({ ...link, bytesPerSecond }));
}

function lossy(context: FaultContext): LinkCondition[] {
  const lossPercent = context.random.integer(5, 25);
  return allLinks(hostsOf(context)).map((link) => ({ ...link, lossPercent }));
}

/** Isolates every member, so that there is no quorum. */
export const PARTITION_ALL = onLinks('partition-all', (context) => cut(allLinks(hostsOf(context))));

/**
 * Delays the Raft messages to one follower, but not the responses to its queries. Its copy is then behind what it has
 * written and read on the leader.
 */
export const DELAY_REPLICATION = onLinks('delay-replication', async (context) => {
  const { host } = await takeFollower(context);
  const delayMs = context.random.integer(300, 700);
  return allLinks(hostsOf(context))
    .filter(({ to }) => to === host)
    .map((link) => ({ ...link, delayMs, isOutboundOnly: true }));
});

export const LINK_FAULTS: readonly Fault[] = [
  onLinks('partition-leader', leaderAlone),
  PARTITION_WRITING_LEADER,
  PARTITION_FROZEN_LEADER,
  PARTITION_ALL,
  onLinks('partition-halves', halves),
  onLinks('partition-ring', ring),
  onLinks('partition-one-way', oneWay),
  onLinks('partition-leader-follower', leaderFromFollower),
  MTU_BLACK_HOLE,
  onLinks('delay', slow),
  DELAY_REPLICATION,
  onLinks('distance', distant),
  onLinks('throttle', narrow),
  onLinks('throttle-follower', starved),
  onLinks('loss', lossy),
];
