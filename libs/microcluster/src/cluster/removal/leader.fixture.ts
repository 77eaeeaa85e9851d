/** The removal dependencies of the leader `c1`. */
import { silentLogger, timeoutsOf } from '../../settings/settings.fixture.js';
import { generateKeyPair } from '../../state/certificates/generate.js';
import { MemberIdentity } from '../../state/member-identity.js';
import { Failpoints } from '../member/failpoints.js';
import { MembershipQueue } from '../records/membership-queue.js';
import { at, type FixtureTables } from '../records/tables.fixture.js';
import { RemovalCalls, type RemovalCallsDeps } from './removal-calls.js';

/** The options that differ between tests. */
type Surroundings = Pick<RemovalCallsDeps, 'hooks'> & {
  readonly peers: RemovalCallsDeps['peers'] & RemovalCallsDeps['applications'];
  /** The members `c<host>` that are in the Raft configuration. */
  readonly hosts: readonly number[];
  /** The request timeout, in milliseconds. */
  readonly requestMs?: number;
};

const server = await generateKeyPair();

/** Creates the dependencies. Every Raft operation succeeds, and the queue has room for one waiting removal. */
export function leaderOf(
  { coreTables }: Pick<FixtureTables, 'coreTables'>,
  { hosts, peers, hooks, requestMs = 1_000 }: Surroundings,
) {
  const nodes = hosts.map((host) => ({
    id: BigInt(host),
    address: at(host),
    role: 'voter' as const,
  }));
  const network = {
    args: {
      stateDir: '/nonexistent',
      heartbeatIntervalMs: 1_000,
      timeouts: { ...timeoutsOf(1_000), request: requestMs },
    },
    identity: new MemberIdentity({ name: 'c1', address: at(1), server }),
    runtime: {
      opened: {
        leader: async () => at(1),
        members: async () => nodes,
        removeMember: async () => undefined,
        transferLeadership: async () => undefined,
      },
    },
    peers,
    propagation: { forget: async () => undefined },
    hooks,
    logger: silentLogger,
    isOpen: () => true,
  };
  return {
    ...network,
    nodes,
    coreTables,
    state: { serverKeyIds: async () => [] },
    calls: new RemovalCalls({ ...network, applications: network.peers }),
    failpoints: new Failpoints(),
    queue: new MembershipQueue(1),
  };
}
