/** Membership faults: a member joins and leaves, or two daemons use one token at once and one must be rejected. */
import { eventually } from '../../../support/eventually.js';
import type { Member } from '../../cluster/member.js';
import type { Fault, FaultContext } from '../fault.js';

const LEAVE_TIMEOUT_MS = 120_000;

export const JOIN_AND_LEAVE: Fault = {
  name: 'join-and-leave',
  concerns: 'members',
  isPossible: ({ spares }) => spares.length > 0,
  async begin(context) {
    const { cluster } = context;
    const joiner = context.random.pick(cluster.spares);
    await joiner.daemon.start();
    try {
      await context.membership.join(joiner, await cluster.token(joiner.name));
    } catch (error) {
      await leave(context, joiner);
      throw error;
    }
    return () => leave(context, joiner);
  },
};

/** Both daemons use the name in the token. The second must find the token spent. */
export const TOKEN_USED_TWICE: Fault = {
  name: 'token-used-twice',
  concerns: 'members',
  isPossible: ({ spares }) => spares.length > 1,
  async begin(context) {
    const { cluster } = context;
    const [first, second] = context.random.shuffled(cluster.spares);
    if (!first || !second) throw new Error('there are fewer than two spares');
    // The rejected daemon keeps running without being a member.
    for (const spare of [first, second]) context.taken.add(spare);
    await Promise.all([first, second].map(({ daemon }) => daemon.start()));
    const token = await cluster.token(first.name);
    await Promise.allSettled([
      context.membership.join(first, token),
      context.membership.join(second, token, first.name),
    ]);
    return async () => {
      await leave(context, first);
      await leave(context, second);
    };
  },
};

/** Removes the member from the cluster in any state, and stops its daemon. */
async function leave(context: FaultContext, member: Member): Promise<void> {
  const { cluster } = context;
  cluster.joined.delete(member);
  await eventually(`${member.name} to leave`, LEAVE_TIMEOUT_MS, async () => {
    await cluster.anywhere('a removal', async (via) => {
      const path = `/core/1.0/cluster/${context.membership.nameOf(member)}?force=1`;
      const response = await via.daemon.request('DELETE', path);
      if (response.status !== 200 && response.status !== 404) throw new Error(response.error);
    });
  });
  await context.membership.forget(member);
}
