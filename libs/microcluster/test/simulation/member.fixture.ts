/** One simulated member: its disk, its process, and the real services that run in it. */
import type { ReplicationMembers } from '../../src/database/engine/database-runtime.js';
import { MicroclusterError } from '../../src/errors/microcluster-error.js';
import { parseValue, encodeValue } from '../../src/protocol/parse-body.js';
import {
  clusterMemberLocalSchema,
  clusterMemberSchema,
  heartbeatInfoSchema,
  tokenResponseSchema,
  type SkippedStep,
} from '../../src/protocol/schemas.js';
import { silentLogger } from '../../src/settings/settings.fixture.js';
import type { KeyPair } from '../../src/state/certificates/generate.js';
import { MemberIdentity } from '../../src/state/member-identity.js';
import { HeartbeatService } from '../../src/cluster/heartbeat/heartbeat-service.js';
import { admit } from '../../src/cluster/join/admit.js';
import { Failpoints } from '../../src/cluster/member/failpoints.js';
import { Peers } from '../../src/cluster/peers/peers.js';
import { TrustPropagation } from '../../src/cluster/peers/trust-propagation.js';
import type { Tables } from '../../src/cluster/records/core-tables.js';
import { compareRecords } from '../../src/cluster/records/compare-records.js';
import { MembershipQueue } from '../../src/cluster/records/membership-queue.js';
import { PendingResponses } from '../../src/cluster/removal/pending-responses.js';
import { Reaper } from '../../src/cluster/removal/reaper.js';
import { RemovalCalls } from '../../src/cluster/removal/removal-calls.js';
import { Removal } from '../../src/cluster/removal/removal.js';
import { UpgradeNotices } from '../../src/cluster/upgrade/upgrade-notices.js';
import { SimulatedClient, type Caller, type SimulatedRequest } from './network.fixture.js';
import type { SimulatedReplication } from './replication.fixture.js';
import { Incarnation, type Scheduler } from './scheduler.fixture.js';
import { SimulatedTrust } from './trusted.fixture.js';

/** The heartbeat interval, in milliseconds. */
export const INTERVAL = 1_000;

/** The release of every simulated member. */
export const RELEASE = { versions: { internal: 6, external: 0 }, extensions: [] };
const OPEN = { open: true, transactions: true, text: 'Database is online' };
const TIMEOUTS = {
  request: 30_000,
  statement: 20_000,
  stall: 60_000,
  ready: 120_000,
  probe: 2_000,
  handover: 10_000,
};

/** The environment that all members share. */
export interface World {
  readonly scheduler: Scheduler;
  readonly replication: SimulatedReplication;
  /** One transaction on the cluster's database. */
  readonly transaction: <T>(work: (tables: Tables) => Promise<T>) => Promise<T>;
  readonly memberAt: (address: string) => SimulatedMember | undefined;
  readonly now: () => number;
  /** Returns the next pregenerated key pair for a name. */
  readonly keyPair: (name: string) => KeyPair;
  readonly cluster: KeyPair;
}

/** The state of a member's process. */
export type MemberPhase = 'none' | 'joining' | 'member';

/** The real services of one process. */
type Services = ReturnType<SimulatedMember['assemble']>;

export class SimulatedMember {
  readonly trust = new SimulatedTrust();
  identity: MemberIdentity;
  /** On disk: whether the journal records a join in progress. */
  isJournaled = false;
  /** On disk, in the journal: the addresses that it contacted. */
  contacted: readonly string[] = [];
  /** On disk: whether there is a database. */
  hasDatabase = false;
  phase: MemberPhase = 'none';
  incarnation = new Incarnation();
  services: Services;

  constructor(
    readonly name: string,
    readonly address: string,
    private readonly world: World,
  ) {
    this.identity = this.blank();
    this.services = this.assemble();
  }

  get isUp(): boolean {
    return !this.incarnation.isOver;
  }

  /** Whether its engine runs. */
  get isReplicating(): boolean {
    return this.isUp && this.hasDatabase;
  }

  crash(): void {
    this.incarnation.end();
  }

  /** Starts a new process on the same disk. */
  boot(): void {
    this.incarnation = new Incarnation();
    this.services = this.assemble();
    this.phase = 'none';
  }

  /** Imitates `forgetMember`. */
  forget(): Promise<void> {
    return this.world.scheduler.effect(this.incarnation, `${this.name} forgets`, () => {
      this.trust.clear();
      this.hasDatabase = false;
      this.contacted = [];
      this.phase = 'none';
      this.identity = this.blank();
      this.services = this.assemble();
    });
  }

  client(address: string): SimulatedClient {
    return new SimulatedClient(this.caller(), address);
  }

  write<T>(work: (tables: Tables) => Promise<T>): Promise<T> {
    const { scheduler, replication, transaction } = this.world;
    return scheduler.effect(this.incarnation, `a transaction of ${this.name}`, () => {
      const isNode = replication.members().some(({ address }) => address === this.address);
      if (!isNode || !this.hasDatabase) throw new Error(`${this.name} has no database`);
      return transaction(work);
    });
  }

  /** Handles a request as the Core API does, checking trust first. */
  async handle({ call, query, body, isNotification, certificate }: SimulatedRequest) {
    if (call === 'GET /core/1.0') return { ...EMPTY_INFO, name: this.name, address: this.address };
    const signal = new AbortController().signal;
    if (call === 'POST /core/internal/cluster') {
      this.requireOpen();
      const joiner = parseValue(clusterMemberSchema, body, 'ClusterMember');
      return encodeValue(tokenResponseSchema, await this.services.admit(joiner, signal));
    }
    const peer = this.trust.trusts(certificate);
    if (peer === undefined) throw new MicroclusterError('FORBIDDEN', { reason: 'not authorized' });
    const [, method, name = ''] = /^(\w+) .*\/([^/]+)$/.exec(call) ?? [];
    if (call.startsWith('POST /core/internal/hooks/') || call === 'GET /core/1.0/ready') {
      return this.requireOpen();
    }
    if (call === 'POST /core/internal/truststore') {
      const member = parseValue(clusterMemberLocalSchema, body, 'ClusterMemberLocal');
      return this.services.propagation.add(member, { fanOut: !isNotification });
    }
    if (call.startsWith('DELETE /core/internal/truststore/')) {
      return this.services.propagation.remove(name, { fanOut: !isNotification });
    }
    if (call.startsWith('PUT /core/internal/cluster/')) {
      if (this.phase === 'member') void this.forget().catch(() => undefined);
      return undefined;
    }
    this.requireOpen();
    if (call === 'POST /core/internal/heartbeat') {
      const info = parseValue(heartbeatInfoSchema, body, 'HeartbeatInfo');
      return this.services.heartbeats.handle(info, { kind: 'member', name: peer.name }, signal);
    }
    if (method === 'DELETE') {
      const isWithdrawal = peer.name === name || query['withdrawn'] === '1';
      return { skipped: await this.remove(name, query['force'] === '1', isWithdrawal) };
    }
    throw new Error(`There is no ${call}`);
  }

  remove(name: string, force: boolean, isWithdrawal = false): Promise<readonly SkippedStep[]> {
    return this.services.removal.remove({
      name,
      address: undefined,
      force,
      isWithdrawal,
      signal: new AbortController().signal,
      afterReply: () => undefined,
    });
  }

  /** Runs one iteration of the background loop. */
  async round(): Promise<void> {
    const { replication } = this.world;
    if (this.phase !== 'member') return;
    if (!replication.configuration.some(({ address }) => address === this.address)) {
      return this.forget();
    }
    if (replication.leader() !== this.address) return;
    replication.adjust();
    const members = replication.configuration;
    const roles = new Map(members.map(({ address, role }) => [address, role]));
    const trigger = { leaderAddress: this.address, roles };
    const signal = new AbortController().signal;
    await this.services.heartbeats.beginRound(trigger, signal).catch(() => undefined);
    void this.services.reaper.check({ isLeader: true, leader: this.address, members }, signal);
  }

  private assemble() {
    const { world, identity, trust, incarnation } = this;
    const args = { timeouts: TIMEOUTS, heartbeatIntervalMs: INTERVAL, stateDir: '/nonexistent' };
    const peers = new SimulatedPeers(this.caller(), identity, trust);
    const propagation = new TrustPropagation(trust, peers);
    const runtime = { opened: this.engine(incarnation) };
    const queue = new MembershipQueue(64);
    const failpoints = new Failpoints();
    const hooks = { run: () => Promise.resolve() };
    const coreTables = {
      read: <T>(work: (tables: Tables) => Promise<T>) => this.write(work),
      write: <T>(work: (tables: Tables) => Promise<T>) => this.write(work),
    };
    const consistency = { require: () => this.requireConsistency() };
    const common = {
      args,
      identity,
      runtime,
      peers,
      propagation,
      hooks,
      logger: silentLogger,
      isOpen: () => true,
    };
    const calls = new RemovalCalls({ ...common, applications: common.peers });
    const state = { serverKeyIds: async () => [] };
    const shared = { ...common, state, calls, coreTables, queue, failpoints };
    const upgrades = RELEASE;
    const admission = {
      ...shared,
      trust,
      upgrades,
      consistency,
      additionalKeyPairs: async () => new Map(),
    };
    return {
      peers,
      propagation,
      admit: (...request: Tail<Parameters<typeof admit>>) => admit(admission, ...request),
      removal: new Removal({
        ...shared,
        trust,
        consistency,
        responses: new PendingResponses(),
        upgrades: { blockers: () => [] },
        notices: new UpgradeNotices(),
        daemon: { signal: new AbortController().signal, databaseStatus: () => OPEN },
      }),
      reaper: new Reaper({ ...shared, now: world.now }),
      heartbeats: new HeartbeatService({
        intervalMs: INTERVAL,
        self: () => ({ name: this.name, address: this.address }),
        coreTables,
        trust,
        leader: async () => world.replication.leader(),
        send: (address, info, signal) =>
          peers.with(address, (client) => client.heartbeat(info, { signal })),
        clock: { now: () => new Date(world.now()), isObsolete: (time) => time <= world.now() },
        logger: silentLogger,
      }),
    };
  }

  private engine(incarnation: Incarnation): ReplicationMembers {
    const { scheduler, replication } = this.world;
    return {
      leader: async () => replication.leader(),
      members: async () => replication.members(),
      removeMember: (id) =>
        scheduler.effect(incarnation, `node ${id} is removed`, () => {
          replication.remove(id);
        }),
      transferLeadership: () =>
        scheduler.effect(incarnation, 'leadership is transferred', () => {
          replication.transfer();
        }),
    };
  }

  /** Imitates `ConsistencyCheck`, without polling. */
  private async requireConsistency(): Promise<void> {
    const nodes = this.world.replication.members();
    const rows = await this.write(({ members }) => members.list());
    const comparison = compareRecords({ rows, trusted: this.trust.list(), nodes });
    if (comparison.kind === 'inconsistent') {
      throw new MicroclusterError('FAILED', { reason: comparison.text });
    }
    if (comparison.kind === 'trust-lags') await this.trust.replace(rows);
  }

  private requireOpen(): void {
    if (this.phase !== 'member') {
      throw new MicroclusterError('UNAVAILABLE', { reason: 'Database is still starting' });
    }
  }

  private caller(): Caller {
    const { scheduler, memberAt } = this.world;
    return {
      scheduler,
      incarnation: this.incarnation,
      identity: this.identity.clientIdentity,
      listenerAt: (address) => {
        const member = memberAt(address);
        return member?.isUp === true && member.identity.hasCluster ? member : undefined;
      },
    };
  }

  private blank(): MemberIdentity {
    const { name, address } = this;
    return new MemberIdentity({ name, address, server: this.world.keyPair(name) });
  }
}

type Tail<List extends readonly unknown[]> = List extends readonly [unknown, ...infer Rest]
  ? Rest
  : never;

const EMPTY_INFO = { name: '', address: '', version: '', ready: true, extensions: [] };

class SimulatedPeers extends Peers {
  constructor(
    private readonly caller: Caller,
    identity: MemberIdentity,
    trust: SimulatedTrust,
  ) {
    super(identity, trust, { timeouts: TIMEOUTS }, silentLogger);
  }

  override client(address: string): SimulatedClient {
    return new SimulatedClient(this.caller, address);
  }
}
