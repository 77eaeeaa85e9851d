/** Process faults: a crash, a graceful shutdown, a freeze and a blocked event loop. */
import type { Member } from '../../cluster/member.js';
import {
  always,
  nothingToHeal,
  take,
  takeFollower,
  takeLeader,
  type Fault,
  type Heal,
  type FaultContext,
} from '../fault.js';

/** Longer than the database process waits for its daemon (10 s at most), so that it must transfer leadership. */
const STALL_MS = 12_000;

function onMember(
  name: string,
  choose: (context: FaultContext) => Member | Promise<Member>,
  strike: (member: Member) => Promise<Heal>,
): Fault {
  return {
    name,
    concerns: 'members',
    isPossible: always,
    begin: async (context) => strike(await choose(context)),
  };
}

/** Kills the daemon and the database process at once, like a power failure. */
export const crashed = async (member: Member): Promise<Heal> => {
  member.signalAll('SIGKILL');
  await member.daemon.kill();
  return () => member.daemon.start();
};

/** Kills only the daemon. The database process must notice and exit. */
const killed = async ({ daemon }: Member): Promise<Heal> => {
  await daemon.kill();
  return () => daemon.start();
};

const terminated = async ({ daemon }: Member): Promise<Heal> => {
  await daemon.stop();
  return () => daemon.start();
};

/** Like a frozen machine: the sockets stay open. */
const frozen = async (member: Member): Promise<Heal> => {
  member.signalAll('SIGSTOP');
  return async () => member.signalAll('SIGCONT');
};

/** Freezes only the daemon. The database process keeps running, and transfers leadership after its timeout. */
const applicationFrozen = async ({ daemon }: Member): Promise<Heal> => {
  daemon.signal('SIGSTOP');
  return async () => daemon.signal('SIGCONT');
};

/** A request handler blocks the event loop. Its response is ignored. */
const stalled = async (member: Member): Promise<Heal> => {
  if (member.isWitness) throw new Error('a witness runs no request handler');
  const stall = member
    .request('POST', '/1.0/workload/stall', { milliseconds: STALL_MS })
    .catch(() => undefined);
  return async () => {
    await stall;
  };
};

const databaseKilled = async (member: Member): Promise<Heal> => {
  member.killDatabase();
  return nothingToHeal; // the daemon restarts it
};

const anyone = (context: FaultContext): Member => take(context);

export const PROCESS_FAULTS: readonly Fault[] = [
  onMember('kill', anyone, killed),
  onMember('kill-leader', takeLeader, killed),
  onMember('crash', anyone, crashed),
  onMember('crash-leader', takeLeader, crashed),
  onMember('terminate', anyone, terminated),
  onMember('terminate-leader', takeLeader, terminated),
  onMember('freeze', anyone, frozen),
  onMember('freeze-leader', takeLeader, frozen),
  onMember('freeze-application', anyone, applicationFrozen),
  onMember('stall-leader', takeLeader, stalled),
  onMember('stall-follower', takeFollower, stalled),
  onMember('kill-database', anyone, databaseKilled),
];
