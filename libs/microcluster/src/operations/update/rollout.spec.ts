/** Drives the leader's and the members' decisions through seeded histories, with a model of the installer. */
import { expect, it } from 'vitest';
import type { UpdateRecord } from '../../database/tables/update-table.js';
import { UNFINISHED_PHASES } from '../../protocol/installer.js';
import { isActive } from '../../protocol/updates.js';
import { decideRequest } from './decide-request.js';
import { decideRollout, hasMigrated } from './decide-rollout.js';

const [OLD, NEW, id] = ['1.0.0', '1.1.0', 'upload'];

function randomFrom(seed) {
  return () => (seed = (seed * 48_271) % 2_147_483_647) / 2_147_483_647;
}

class Machine {
  version = OLD;
  isDead = false;
  isRestarting = false;
  isBroken = false;
  isHung = false;
  installations = 0;
  request;
  status = { id, phase: 'checked', standalone: false, error: null, log: [] };

  constructor(
    readonly name: string,
    readonly isWitness = false,
  ) {}

  get isUp() {
    return !this.isDead && !this.isRestarting;
  }

  /** One step of the installer. */
  install() {
    const { phase } = this.status;
    const action = this.request?.action;
    const enter = (next, more = {}) => Object.assign(this.status, { phase: next, ...more });
    if (this.isHung) return;
    if (phase === 'installing' && !this.isRestarting && this.request.hold) return;
    if (phase === 'installing' || phase === 'rolling-back') {
      this.isRestarting = !this.isRestarting;
      if (this.isRestarting) return;
      this.version = phase === 'installing' ? NEW : OLD;
      enter(phase === 'installing' ? 'observing' : 'rolled-back');
    } else if (phase === 'checked') {
      if (action === 'install') this.installations += 1;
      if (action !== undefined) enter(action === 'install' ? 'installing' : 'rolled-back');
    } else if (!UNFINISHED_PHASES.has(phase)) return;
    else if (action === 'finish') enter('finished');
    else if (action === 'roll-back') enter('rolling-back');
    else if (this.isBroken) enter('rolling-back', { error: 'It has crashed' });
    else enter('installed');
  }
}

class Cluster {
  readonly machines: Machine[];
  readonly order: string[] = [];
  record: UpdateRecord;
  leader: Machine;

  constructor(size: number, waiting = false, witnesses: string[] = []) {
    const names = Array.from({ length: size }, (_, at) => `n${at + 1}`);
    this.machines = names.map((name) => new Machine(name, witnesses.includes(name)));
    [this.leader] = this.machines;
    const times = { started_by: 'alice', started_at: '', ended_at: null, migration_seconds: 0 };
    const empty = { backup: null, canceled_by: null, failure: null, turn: null };
    const rollout = { id, version: NEW, waiting, irreversible: false, ...times, ...empty };
    this.record = { format: 1, rollout: { ...rollout, state: 'updating' } };
  }

  get rollout() {
    return this.record.rollout;
  }

  get hasQuorum() {
    return this.machines.filter((it) => it.isUp).length > this.machines.length / 2;
  }

  isOpen({ version }: Machine) {
    return (
      !this.rollout.waiting || version === OLD || this.machines.every((it) => it.version === NEW)
    );
  }

  survey() {
    return this.machines.map((machine) => ({
      name: machine.name,
      isLeader: machine === this.leader,
      isVoter: true,
      report: !machine.isUp
        ? undefined
        : {
            version: machine.version,
            is_open: this.isOpen(machine),
            is_witness: machine.isWitness,
            unhealthy: '',
            unready: '',
            installer: { ...machine.status },
            problem: null,
          },
    }));
  }

  decide() {
    return decideRollout(this.rollout, this.record.committed === id, this.survey());
  }

  lead() {
    if (!this.hasQuorum || !isActive(this.rollout)) return;
    const { change, commits } = this.decide();
    if (change?.turn && (change.state ?? this.rollout.state) === 'updating')
      this.order.push(change.turn);
    Object.assign(this.rollout, change);
    if (commits) this.record.committed = id;
  }

  follow(machine: Machine) {
    if (!this.hasQuorum || !machine.isUp) return;
    const { name, version, status } = machine;
    const facts = { name, version, status, isOpen: this.isOpen(machine) };
    machine.request = decideRequest(this.record, facts) ?? machine.request;
  }

  cancel() {
    if (!isActive(this.rollout) || this.record.committed === id) return;
    if (!hasMigrated(this.rollout, this.survey()))
      Object.assign(this.rollout, { state: 'rolling-back', canceled_by: 'alice' });
  }

  /** Lets the leader's wait reach its deadline. */
  expire() {
    Object.assign(this.rollout, this.decide().deadline.step.change);
  }

  settle(rounds = 200) {
    for (let round = 0; round < rounds; round += 1) {
      this.lead();
      for (const machine of this.machines.filter((it) => !it.isDead)) {
        this.follow(machine);
        machine.install();
      }
    }
  }
}

it('ends every online rollout with one release on all members, and restarts one member at a time', () => {
  const endings = new Set<string>();
  for (let seed = 1; seed <= 400; seed += 1) {
    const random = randomFrom(seed * 7_919);
    const cluster = new Cluster(seed % 2 === 0 ? 3 : 5);
    const { machines } = cluster;
    const pick = () => machines[Math.floor(random() * machines.length)];
    if (random() < 0.4) pick().isBroken = true;
    let hasDied = false;
    for (let step = 0; step < 600; step += 1) {
      const [chance, machine] = [random(), pick()];
      if (chance < 0.001) cluster.cancel();
      else if (chance < 0.004 && seed % 3 === 0) hasDied = machine.isDead = true;
      else if (chance < 0.03) machine.isDead = false;
      else if (chance < 0.05) cluster.leader = machine;
      else if (chance < 0.3) cluster.lead();
      else if (chance < 0.6) cluster.follow(machine);
      else if (!machine.isDead) machine.install();
      const restarting = machines.filter((it) => it.isRestarting).length;
      if (!hasDied && restarting > 1)
        throw new Error(`Seed ${seed} restarts ${restarting} members`);
    }
    for (const machine of machines) machine.isDead = false;
    cluster.settle();
    const { state } = cluster.rollout;
    const isComplete = state === 'completed';
    endings.add(state);
    expect(
      machines.map(({ version, status, installations }) => [
        version,
        status.phase,
        installations <= 1,
      ]),
      `seed ${seed}`,
    ).toEqual(
      machines.map(() => (isComplete ? [NEW, 'finished', true] : [OLD, 'rolled-back', true])),
    );
    expect(isComplete && machines.some((it) => it.isBroken)).toBe(false);
  }
  expect(endings).toEqual(new Set(['completed', 'rolled-back']));
});

it.each([
  [[], ['n2', 'n3', 'n1']],
  [['n2'], ['n3', 'n2', 'n1']],
  [
    ['n2', 'n3'],
    ['n1', 'n2', 'n3'],
  ],
])(
  'begins with a member that runs the application, and ends with the leader (witnesses: %j)',
  (witnesses, order) => {
    const cluster = new Cluster(3, false, witnesses);
    cluster.settle();
    expect(cluster.order).toEqual(order);
  },
);

it('postpones an automatic rollback that would cost the quorum, until an administrator cancels', () => {
  const cluster = new Cluster(3);
  const [, n2, n3] = cluster.machines;
  while (cluster.rollout.turn !== 'n3') cluster.settle(1);
  n3.isDead = true;
  // The installation times out, and then the wait for the member's rollback.
  cluster.expire();
  cluster.expire();
  cluster.settle();
  expect(cluster.decide().paused).toMatch(
    /n3 does not respond, so restarting n2 would cost the quorum/,
  );
  expect(n2.version).toBe(NEW);
  cluster.cancel();
  cluster.settle();
  // The silent member may only have missed a report, and would then restart without a turn.
  expect(cluster.rollout.state).toBe('rolling-back');
  cluster.expire();
  expect([cluster.rollout.state, n2.version]).toEqual(['rolled-back', OLD]);
});

it('keeps the release once the migrations of a waiting upgrade have run, despite a cancellation', () => {
  const cluster = new Cluster(3, true);
  const [n1] = cluster.machines;
  while (!n1.isRestarting) cluster.settle(1);
  cluster.cancel();
  expect(cluster.rollout.state).toBe('rolling-back');
  cluster.settle();
  expect([cluster.rollout.state, ...cluster.machines.map((it) => it.version)]).toEqual([
    'completed',
    NEW,
    NEW,
    NEW,
  ]);
});

it('keeps a member running if another one dies after it has got its turn', () => {
  const cluster = new Cluster(3);
  const [, n2, n3] = cluster.machines;
  while (n2.status.phase !== 'installing') cluster.settle(1);
  n3.isDead = true;
  cluster.settle();
  expect([n2.isUp, n2.version, cluster.decide()]).toEqual([
    true,
    OLD,
    { paused: 'n3 does not respond' },
  ]);
  n3.isDead = false;
  cluster.settle();
  expect(cluster.rollout.state).toBe('completed');
});

it('gives up on an installer that hangs, and rolls the other members back', () => {
  const cluster = new Cluster(3);
  const [, n2, n3] = cluster.machines;
  while (n3.status.phase !== 'observing') cluster.settle(1);
  n2.isHung = true;
  cluster.cancel();
  cluster.settle();
  cluster.expire();
  cluster.settle();
  expect(cluster.rollout).toMatchObject({ state: 'failed', failure: { member: 'n2' } });
  expect(cluster.machines.map((it) => it.version)).toEqual([OLD, NEW, OLD]);
});

it('expects irreversible migrations only from the last member of a waiting upgrade', () => {
  const cluster = new Cluster(3, true);
  const requests = new Map();
  while (isActive(cluster.rollout)) {
    cluster.settle(1);
    for (const { name, request } of cluster.machines)
      if (request?.action === 'install') requests.set(name, request.irreversible);
  }
  expect(Object.fromEntries(requests)).toEqual({ n2: false, n3: false, n1: true });
});
