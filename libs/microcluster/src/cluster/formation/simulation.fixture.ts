/**
 * A model of machines that form a cluster. The decisions are the real ones. The network, the disks, and the steps of a
 * bootstrap and a join are simulated, so that a test can choose their order and interrupt them anywhere.
 */
import type { Founder } from '../../settings/formation-settings.js';
import { FAILPOINTS_BY_OPERATION, type Failpoint } from '../member/failpoints.js';
import { decideRefusal } from './decide-admission.js';
import {
  decidePromise,
  decideStep,
  isApplicant,
  standingOf,
  withPromise,
  type FormationRecord,
  type FounderContact,
  type Self,
} from './decide-formation.js';
import type { Admission, Contact, Hello } from './messages.js';

/** The rules of formation. A test replaces one to show that the properties depend on it. */
export const RULES = {
  decideStep,
  standingOf,
  decideRefusal,
  withPromise,
  /** What is left of the record after a restart. */
  reload: (record: FormationRecord): FormationRecord => record,
};
export type Rules = typeof RULES;

/** Which message of an exchange is lost. */
export type Loss = 'none' | 'hello' | 'answer';

const UNREACHABLE: Contact = { kind: 'unreachable', reason: 'simulated' };

class Cluster {
  /** The member table, and whether each join is complete. */
  readonly rows = new Map<string, boolean>();
  readonly known = new Set<string>();
  readonly invited = new Set<string>();
  /** The Raft configuration: each name, and the copy of the data that it stands for. */
  readonly nodes = new Map<string, Replica>();

  constructor(readonly id: string) {}

  /** As in dqlite, the first three nodes all vote, and a smaller cluster has one voter. */
  get hasQuorum(): boolean {
    const voters = [...this.nodes.values()].slice(0, this.nodes.size < 3 ? 1 : 3);
    const online = voters.filter((node) => node.machine.isUp && node.machine.replica === node);
    return 2 * online.length > voters.length;
  }

  drop(name: string): void {
    this.rows.delete(name);
    this.nodes.delete(name);
  }
}

interface Replica {
  readonly machine: Machine;
  readonly cluster: Cluster;
}

class Machine {
  // On disk
  replica: Replica | undefined;
  /** The cluster of an unfinished bootstrap or join. */
  journal: Cluster | undefined;
  // In memory
  isUp = false;
  proposes = false;
  round: { readonly hello: Hello; readonly contacts: FounderContact[] } | undefined;
  operation: { readonly cluster: Cluster; readonly steps: Failpoint[] } | undefined;
  /** Machines reach each other if they are on the same side. */
  side = 0;
  witness = false;

  constructor(
    readonly name: string,
    public record: FormationRecord,
  ) {}
}

export class Simulation {
  /** The clusters whose bootstrap has committed. */
  readonly clusters: Cluster[] = [];
  /** Called after each step of a bootstrap or join. */
  onStep: (name: string, step: Failpoint) => void = () => undefined;
  private readonly founders: readonly Founder[];
  private readonly machines: ReadonlyMap<string, Machine>;
  private nextId = 0;

  /** The first `founders` of the names are founders. */
  constructor(
    readonly names: readonly string[],
    founders: number,
    private readonly rules: Rules = RULES,
  ) {
    this.founders = names.slice(0, founders).map((name) => ({ name, address: name }));
    this.machines = new Map(names.map((name) => [name, new Machine(name, this.newRecord())]));
  }

  /** The machines that are running as members of a cluster. */
  get members(): string[] {
    return this.names.filter((name) => this.selfOf(this.get(name)).standing.kind === 'member');
  }

  /** Lets the machine take its next step: start, send one hello, decide, or run one step of a bootstrap or join. */
  step(name: string, loss: Loss = 'none'): void {
    const machine = this.get(name);
    if (!machine.isUp) this.start(machine, loss);
    else if (machine.operation !== undefined) this.advance(machine, machine.operation);
    else if (machine.replica !== undefined) this.memberRound(machine, machine.replica);
    else this.applicantStep(machine, loss);
  }

  /** Gives every machine `count` steps in turn, without losses. */
  run(count: number): void {
    for (let turn = 0; turn < count; turn += 1) for (const name of this.names) this.step(name);
  }

  crash(name: string): void {
    const machine = this.get(name);
    machine.isUp = false;
    machine.proposes = false;
    machine.round = undefined;
    machine.operation = undefined;
  }

  /** Stops the machine, which starts again as a witness, or no longer as one. */
  toggleWitness(name: string): void {
    this.crash(name);
    this.get(name).witness = !this.get(name).witness;
  }

  loseDisk(name: string): void {
    this.crash(name);
    const machine = this.get(name);
    machine.record = this.newRecord();
    machine.replica = undefined;
    machine.journal = undefined;
  }

  /** Cuts `names` off from the other machines. An empty list heals the network. */
  partition(names: readonly string[]): void {
    for (const machine of this.machines.values())
      machine.side = Number(names.includes(machine.name));
  }

  /** Removes a member by force. It notices in its next round. */
  remove(name: string): void {
    for (const cluster of this.clusters) {
      const members = [...cluster.rows].filter(([, isComplete]) => isComplete);
      if (cluster.hasQuorum && members.length > 1 && cluster.rows.get(name) === true) {
        cluster.drop(name);
      }
    }
  }

  private get(name: string): Machine {
    const machine = this.machines.get(name);
    if (machine === undefined) throw new Error(`There is no machine ${name}`);
    return machine;
  }

  private newRecord(): FormationRecord {
    return { machine: `machine-${(this.nextId += 1)}` };
  }

  private selfOf({ name, record, isUp, operation, replica, witness }: Machine): Self {
    const idle = replica === undefined ? 'not-initialised' : 'ready';
    // The daemon resolves its address between the decision and the first step, and still answers as a blank machine.
    const isIdle =
      operation === undefined || operation.steps[0] === FAILPOINTS_BY_OPERATION.bootstrap[0];
    const lifecycle = isUp && isIdle ? idle : 'starting';
    const standing = this.rules.standingOf(lifecycle, record, false);
    return {
      name,
      machine: record.machine,
      founders: '',
      release: '',
      version: '',
      witness,
      standing,
    };
  }

  private start(machine: Machine, loss: Loss): void {
    machine.record = this.rules.reload(machine.record);
    this.rollBack(machine, loss);
    machine.isUp = true;
  }

  /** If the withdrawal fails, the leader removes the unfinished join later. */
  private rollBack(machine: Machine, loss: Loss): void {
    const cluster = machine.journal;
    if (cluster === undefined) return;
    machine.journal = undefined;
    machine.replica = undefined;
    machine.operation = undefined;
    const isPending = cluster.rows.get(machine.name) === false;
    if (loss === 'none' && isPending && cluster.hasQuorum) cluster.drop(machine.name);
  }

  private applicantStep(machine: Machine, loss: Loss): void {
    machine.round ??= {
      hello: { ...this.selfOf(machine), proposes: machine.proposes },
      contacts: [],
    };
    const { hello, contacts } = machine.round;
    const founder = this.founders.filter(({ name }) => name !== machine.name)[contacts.length];
    if (founder !== undefined) {
      contacts.push({ founder, contact: this.exchange(hello, this.get(founder.name), loss) });
      return;
    }
    machine.round = undefined;
    const step = this.rules.decideStep(this.selfOf(machine), this.founders, contacts);
    machine.proposes = step.kind === 'propose';
    if (machine.proposes)
      machine.record = this.rules.withPromise(machine.record, machine.record.machine);
    if (step.kind === 'bootstrap') {
      const cluster = new Cluster(`cluster-${(this.nextId += 1)}`);
      machine.operation = { cluster, steps: [...FAILPOINTS_BY_OPERATION.bootstrap] };
    } else if (step.kind === 'join') {
      const cluster = this.clusters.find(({ id }) => id === step.token);
      machine.operation = cluster && { cluster, steps: [...FAILPOINTS_BY_OPERATION.join] };
    }
  }

  private exchange(hello: Hello, receiver: Machine, loss: Loss): Contact {
    const isConnected = receiver.isUp && receiver.side === this.get(hello.name).side;
    if (!isConnected || loss === 'hello') return UNREACHABLE;
    if (decidePromise(this.selfOf(receiver), this.founders, hello)) {
      receiver.record = { ...receiver.record, promisedTo: hello.machine };
    }
    const self = this.selfOf(receiver);
    const cluster = isApplicant(self, hello) ? receiver.replica?.cluster : undefined;
    const answer = { ...self, admission: cluster && this.admit(cluster, hello.name) };
    return loss === 'answer' ? UNREACHABLE : { kind: 'answered', answer };
  }

  private admit(cluster: Cluster, name: string): Admission {
    if (!cluster.hasQuorum) return { kind: 'later', reason: 'no leader' };
    const { rows, known, invited } = cluster;
    const refusal = this.rules.decideRefusal(name, {
      members: [...rows.keys()].filter((it) => rows.get(it) === true),
      joining: [...rows.keys()].filter((it) => rows.get(it) === false),
      invited: [...invited],
      removed: [...known].filter((it) => !rows.has(it)),
    });
    if (refusal !== undefined) return refusal;
    invited.add(name);
    return { kind: 'token', token: cluster.id };
  }

  private advance(machine: Machine, { cluster, steps }: NonNullable<Machine['operation']>): void {
    const { name } = machine;
    const [step] = steps;
    if (step === undefined) {
      machine.operation = undefined;
      return;
    }
    const needsLeader = ['join:admitted', 'join:database-opened', 'join:completed'].includes(step);
    if (needsLeader && !cluster.hasQuorum) return;
    if (step.endsWith(':noted')) machine.journal = cluster;
    if (step === 'join:admitted') {
      if (!cluster.invited.delete(name) || cluster.rows.has(name)) {
        return this.rollBack(machine, 'hello');
      }
      cluster.rows.set(name, false);
    }
    if (step.endsWith(':database-opened')) {
      machine.replica = { machine, cluster };
      cluster.nodes.set(name, machine.replica);
    }
    if (step.endsWith(':note-removed')) machine.journal = undefined;
    if (step === 'bootstrap:note-removed') {
      cluster.rows.set(name, false);
      this.clusters.push(cluster);
    }
    if (step === 'join:completed') this.recordMember(cluster, name);
    steps.shift();
    this.onStep(name, step);
  }

  private memberRound(machine: Machine, replica: Replica): void {
    const { cluster } = replica;
    if (cluster.nodes.get(machine.name) !== replica) {
      machine.replica = undefined;
      return;
    }
    if (!cluster.hasQuorum) return;
    this.recordMember(cluster, machine.name);
    machine.record = { ...machine.record, cluster: cluster.id };
    // Given time, the leader removes abandoned joins, and unused invitations lapse.
    for (const other of this.machines.values()) {
      if (other.operation !== undefined || other.round !== undefined) continue;
      cluster.invited.delete(other.name);
      const isAlive = other.isUp && other.replica?.cluster === cluster;
      if (cluster.rows.get(other.name) === false && !isAlive) cluster.drop(other.name);
    }
  }

  private recordMember(cluster: Cluster, name: string): void {
    cluster.rows.set(name, true);
    cluster.known.add(name);
  }
}
