/** Faults of the wall clocks. */
import type { FaultCluster } from '../../cluster/fault-cluster.js';
import type { Member } from '../../cluster/member.js';
import { LEADER_TIMEOUT_MS, nothingToHeal, take, type Fault, type FaultContext } from '../fault.js';

const SKEW_SECONDS = { least: 2, most: 10 };
/** These are small, because a schedule pauses for as long as the leader's clock has moved back. */
const JUMP_SECONDS = { least: 5, most: 30 };
/** The most leads to a date just after 1970. */
const STEP_YEARS = { least: 10, most: 56 };
const YEAR_SECONDS = 365 * 86_400;

const canSetClocks = ({ clocks }: FaultCluster): boolean => clocks.whyUnavailable === undefined;

/**
 * Sets some clocks ahead and the others behind. It lasts until the load ends, so every later change of leader also changes the
 * cluster's time.
 */
export const SKEW_CLOCKS: Fault = {
  name: 'skew-clocks',
  concerns: 'members',
  isPossible: canSetClocks,
  async begin({ cluster, random }) {
    for (const [index, { host }] of random.shuffled(cluster.members).entries()) {
      const seconds = random.integer(SKEW_SECONDS.least, SKEW_SECONDS.most);
      await cluster.clocks.setOffset(host, index % 2 === 0 ? seconds : -seconds);
    }
    return nothingToHeal;
  },
};

/** Steps the leader's clock forward or back. Healing steps it in the other direction. */
export const JUMP_LEADER_CLOCK: Fault = {
  name: 'jump-leader-clock',
  concerns: 'members',
  isPossible: canSetClocks,
  async begin({ cluster, random }) {
    const { clocks } = cluster;
    const { host } = await cluster.leader(LEADER_TIMEOUT_MS);
    const jump = random.pick([-1, 1]) * random.integer(JUMP_SECONDS.least, JUMP_SECONDS.most);
    const before = clocks.offsetOf(host);
    await clocks.setOffset(host, before + jump);
    return () => clocks.setOffset(host, before);
  },
};

/** Steps the clocks of any members by decades, either all to the same date or each to its own. */
export const STEP_CLOCKS: Fault = {
  name: 'step-clocks',
  concerns: 'members',
  isPossible: canSetClocks,
  async begin(context) {
    const members = takeSome(context);
    await stepByDecades(context, members);
    return () => correct(context, members);
  },
};

/** Any members lose power, and boot with clocks that are wrong by decades. Some boot again when the clocks are right. */
export const BOOT_WITH_WRONG_CLOCKS: Fault = {
  name: 'boot-with-wrong-clocks',
  concerns: 'members',
  isPossible: canSetClocks,
  async begin(context) {
    const members = takeSome(context);
    await Promise.all(members.map(crash));
    await stepByDecades(context, members);
    // Do not wait for them, because a simultaneous fault may prevent a quorum.
    for (const { daemon } of members) daemon.spawn();
    const rebooting = members.filter(() => context.random.fraction() < 0.5);
    return async () => {
      await Promise.all(rebooting.map(crash));
      await correct(context, members);
      for (const { daemon } of rebooting) daemon.spawn();
      await Promise.all(members.map(({ daemon }) => daemon.ready()));
    };
  },
};

function takeSome(context: FaultContext): Member[] {
  const free = context.cluster.members.filter((member) => !context.taken.has(member));
  const count = context.random.integer(1, Math.max(1, free.length));
  return Array.from({ length: count }, () => take(context));
}

async function stepByDecades({ cluster, random }: FaultContext, members: Member[]): Promise<void> {
  const draw = (): number =>
    random.pick([-1, 1]) * random.integer(STEP_YEARS.least, STEP_YEARS.most) * YEAR_SECONDS;
  const shared = random.fraction() < 0.5 ? draw() : undefined;
  for (const { host } of members) await cluster.clocks.step(host, shared ?? draw());
}

async function correct({ cluster }: FaultContext, members: Member[]): Promise<void> {
  for (const { host } of members) await cluster.clocks.step(host, 0);
}

async function crash(member: Member): Promise<void> {
  member.signalAll('SIGKILL');
  await member.daemon.kill();
}
