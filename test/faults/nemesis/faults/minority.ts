/** Faults that take away a minority of the voters, or some of their links. The other members must keep acknowledging writes. */
import { eventually } from '../../../support/eventually.js';
import type { FaultCluster } from '../../cluster/fault-cluster.js';
import type { Member } from '../../cluster/member.js';
import { quorumOf } from '../../layouts.js';
import { writeThrough } from '../../lost-leaders.js';
import {
  always,
  LEADER_TIMEOUT_MS,
  take,
  takeLeader,
  type Fault,
  type FaultContext,
  type Heal,
} from '../fault.js';
import { allLinks, between, cut } from './links.js';
import { crashed } from './processes.js';

type Strike = (minority: readonly Member[], context: FaultContext) => Promise<Heal>;

function onMinority(
  name: string,
  choose: (context: FaultContext) => Promise<readonly Member[]>,
  strike: Strike,
): Fault {
  return {
    name,
    concerns: strike === crashedTogether ? 'members' : 'network',
    isPossible: always,
    async begin(context) {
      const { cluster, taken, isPartitioned } = context;
      if (context.isAlone) await cluster.redundant();
      // After a membership fault, a voter may still be waiting for its promotion.
      if (taken.size === 0 && !isPartitioned) await cluster.settled(LEADER_TIMEOUT_MS);
      const minority = await choose(context);
      const heal = await strike(minority, context);
      context.survivors = cluster.serving.filter((member) => !minority.includes(member));
      return heal;
    },
  };
}

const crashedTogether: Strike = async (minority) => {
  const heals = await Promise.all(minority.map(crashed));
  return async () => void (await Promise.all(heals.map((heal) => heal())));
};

/** The members of the minority still reach each other. */
const cutOff: Strike = (minority, context) => {
  const others = context.cluster.members.filter((member) => !minority.includes(member));
  context.isPartitioned = true;
  return context.cluster.breakLinks(cut(between(hostsOf(minority), hostsOf(others))));
};

/** First commits a write that the other site misses. Of the remaining voters, only the witness can then win an election. */
const cutOffAheadOfOtherSite: Strike = async (site, context) => {
  const reconnect = await cutOff(servingOutside(context.cluster, site), context);
  try {
    await eventually('a write', LEADER_TIMEOUT_MS, () => Promise.any(site.map(writeThrough)));
    return await cutOff(site, context);
  } finally {
    await reconnect();
  }
};

/** The minority still reaches the followers. */
const cutOffFromLeader: Strike = async (minority, context) => {
  const { host } = await takeLeader(context);
  context.isPartitioned = true;
  return context.cluster.breakLinks(cut(between(hostsOf(minority), [host])));
};

/** Each machine reaches only the witness. With five voters, no machine then reaches a quorum. */
const cutBetweenMachines: Strike = (_, context) => {
  context.isPartitioned = true;
  context.needsWitnessAsLeader = true;
  return context.cluster.breakLinks(cut(allLinks(hostsOf(context.cluster.serving))));
};

/** The leader and as many other members as can fail with it. In the layouts, every founder is a voter. */
async function largestMinority(context: FaultContext): Promise<Member[]> {
  const others = quorumOf(context.cluster.options) - 2;
  return [await takeLeader(context), ...Array.from({ length: others }, () => take(context))];
}

async function leaderSite(context: FaultContext): Promise<Member[]> {
  return takeAll(context, await findLeaderSite(context.cluster));
}

async function otherSite(context: FaultContext): Promise<Member[]> {
  return takeAll(context, servingOutside(context.cluster, await findLeaderSite(context.cluster)));
}

async function witness(context: FaultContext): Promise<Member[]> {
  return takeAll(context, context.cluster.witnesses);
}

/** Without failure domains, each member is its own site. */
async function findLeaderSite(cluster: FaultCluster): Promise<Member[]> {
  const leader = await cluster.leader(LEADER_TIMEOUT_MS);
  if (leader.isWitness) throw new Error('the witness is the leader');
  if (leader.domain === undefined) return [leader];
  return cluster.members.filter(({ domain }) => domain === leader.domain);
}

const servingOutside = (cluster: FaultCluster, site: readonly Member[]): Member[] =>
  cluster.serving.filter((member) => !site.includes(member));

const takeAll = (context: FaultContext, members: readonly Member[]): Member[] =>
  members.map((member) => take(context, [member]));

const hostsOf = (members: readonly Member[]): number[] => members.map(({ host }) => host);

export const MINORITY_FAULTS: readonly Fault[] = [
  onMinority('crash-minority', largestMinority, crashedTogether),
  onMinority('partition-minority', largestMinority, cutOff),
  onMinority('partition-leader-site', leaderSite, cutOff),
  onMinority('partition-other-site', otherSite, cutOff),
  onMinority('partition-witness', witness, cutOff),
  onMinority('partition-leader-witness', witness, cutOffFromLeader),
  onMinority('partition-machines', async () => [], cutBetweenMachines),
  onMinority('elect-witness', leaderSite, cutOffAheadOfOtherSite),
];
