/** Forms or joins a cluster without an operator. It contacts the founders in rounds, and carries out the decisions. */
import { randomInt, randomUUID } from 'node:crypto';
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { BackgroundLoop } from '@microcluster/dqlite/internal/background-loop';
import { backoffDelay } from '@microcluster/dqlite/internal/timers';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { untilAbort } from '@microcluster/dqlite/until-abort';
import { errorMessage } from '../../errors/causes.js';
import { InvalidValueError } from '../../errors/invalid-value-error.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import type { ParsedFormation } from '../../settings/formation-settings.js';
import { routeTo } from '../../settings/network-routes.js';
import { resolveOwnAddress } from '../../settings/own-address.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import { rejectTmpfs } from '../../settings/tmpfs.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import type { StateDirectory } from '../../state/state-directory.js';
import type { TrustStore } from '../../state/trust/trust-store.js';
import type { LifecycleHookGate } from '../hooks/lifecycle-hook-gate.js';
import { encodeTokenOf } from '../join/encode-token.js';
import type { Membership } from '../join/membership.js';
import type { DaemonState } from '../member/daemon-state.js';
import type { Daemon } from '../member/daemon.js';
import type { MemberRuntime } from '../member/member-runtime.js';
import { hasMemberData } from '../start/is-initialized.js';
import type { UpgradeCoordinator } from '../upgrade/upgrade-coordinator.js';
import { Admissions, type AdmissionsDeps } from './admissions.js';
import { answerSealedHello } from './answer-hello.js';
import { decideStep, withPromise, type FounderContact, type Step } from './decide-formation.js';
import { describeIncomplete, describeWaiting, findingsAbout } from './describe-formation.js';
import type { FormationStatus } from './formation-status.js';
import { LocalMachine } from './local-machine.js';
import { findingsAboutSecret, recordMembership, type ClusterView } from './member-round.js';
import { sendHello } from './send-hello.js';

/** The pause between two rounds until formation is complete, in milliseconds. It is shorter after a change. */
const PAUSE_MS = 1_000;
const PAUSE_AFTER_CHANGE_MS = 200;
/** After a failed bootstrap or join, the pause doubles up to this many milliseconds. */
const LONGEST_PAUSE_MS = 30_000;
/** About this many members contact the founders per round, because each hello costs a TLS handshake. */
const HELLOS_PER_ROUND = 5;

export interface FormationDeps extends Omit<AdmissionsDeps, 'tokenFor'> {
  readonly args: ParsedDaemonArgs;
  readonly settings: ParsedFormation;
  readonly state: StateDirectory;
  readonly identity: MemberIdentity;
  readonly trust: TrustStore;
  readonly lifecycle: DaemonState;
  readonly daemon: Daemon;
  readonly runtime: MemberRuntime;
  readonly upgrades: UpgradeCoordinator;
  readonly membership: Membership;
  readonly hookGate: Pick<LifecycleHookGate, 'hooksUsedDatabase'>;
  readonly status: FormationStatus;
}

/** Exists only in a daemon with formation settings. */
export class Formation {
  private readonly admissions: Admissions;
  private loops: Promise<unknown> = Promise.resolve();
  private proposes = false;
  private failures = 0;
  private secretHolders: readonly string[] = [];
  /** The founders' latest answers to this member. */
  private contacts: readonly FounderContact[] = [];
  /** Starts at a random value, so that the members' turns differ. */
  private memberRounds = randomInt(1_000);

  private constructor(
    private readonly deps: FormationDeps,
    private readonly machine: LocalMachine,
  ) {
    const tokenFor = (secret: string) => {
      if (deps.runtime.opened.name === 'dqlite') return encodeTokenOf(deps, secret);
      throw new MicroclusterError('ENGINE_HAS_NO_PEERS', {});
    };
    this.admissions = new Admissions({ ...deps, tokenFor });
  }

  /** @throws InvalidValueError if the secret file or the file system is unusable. A member starts anyway. */
  static async open(deps: FormationDeps): Promise<Formation> {
    const { args, state, status } = deps;
    const isMember = await hasMemberData(state.databasePath);
    // Check before the first round, in which the founders could choose this machine, or issue a token for it.
    if (!isMember) await rejectTmpfs(state, args);
    const machine = await LocalMachine.open({
      ...deps,
      stateDir: state.path,
      version: args.version,
      witness: args.witness,
    });
    if ('fault' in machine.secretFile && !isMember) {
      throw new InvalidValueError(machine.secretFile.fault);
    }
    if (!isMember || machine.record.isFormed !== true) {
      status.setWaiting({ problem: 'Contacting the founders', repair: '' });
    }
    return new Formation(deps, machine);
  }

  /** Starts the rounds, which end when the daemon stops. Call this once the daemon has started. */
  start(): void {
    // Two loops, because a bootstrap returns only after the application's hooks, which may wait for other members.
    this.loops = Promise.all([
      this.repeat('not-initialised', () => this.applicantRound()),
      this.repeat('ready', () => this.memberRound()),
    ]);
  }

  /** Waits for the rounds to end after the daemon has begun to stop. The next start rolls back an unfinished join. */
  async stopped(): Promise<void> {
    await untilAbort(this.loops, timeLimit(this.deps.args.timeouts.probe));
  }

  /** See {@link answerSealedHello}. */
  answer(sealed: readonly string[], binding: Buffer, signal: AbortSignal): Promise<string> {
    const { machine, admissions } = this;
    const { settings } = this.deps;
    return answerSealedHello({ settings, machine, admissions }, sealed, binding, signal);
  }

  /** See {@link Admissions.readmit}. */
  readmit(name: string): Promise<void> {
    return this.admissions.readmit(name);
  }

  /**
   * Makes this machine blank: it forgets its promise and its former cluster.
   *
   * @throws MicroclusterError 409 on a member
   */
  reset(): Promise<void> {
    return this.machine.update(() => {
      // A new identifier also voids the promises that other founders have made to this machine.
      if (this.deps.lifecycle.name === 'not-initialised') return { machine: randomUUID() };
      const reason =
        'This machine is a member of a cluster, or is joining one; nothing was changed';
      throw new MicroclusterError('CONFLICT', { reason });
    });
  }

  /** Runs `round` again and again while the daemon is in `state`. A round returns the pause that follows it. */
  private repeat(state: DaemonState['name'], round: () => Promise<number>): Promise<void> {
    const { daemon, lifecycle, args } = this.deps;
    let isInRound = false;
    const loop = new BackgroundLoop({
      coalesce: true,
      round: async () => {
        if (lifecycle.name !== state) return LONGEST_PAUSE_MS;
        isInRound = true;
        const pauseMs = await round().catch((error: unknown) => {
          if (lifecycle.name === state)
            args.logger.warn({ event: 'formation-round-failed', error });
          return LONGEST_PAUSE_MS;
        });
        isInRound = false;
        // The jitter keeps machines that start together from contacting a founder at the same moment.
        return pauseMs * (0.75 + Math.random() / 2);
      },
    });
    // A failed bootstrap or join returns to the same state, and must not cut its own pause short.
    lifecycle.onTransition(() => isInRound || loop.wake());
    return loop.run(daemon.signal);
  }

  private async applicantRound(): Promise<number> {
    const { settings, status, lifecycle } = this.deps;
    const { machine } = this;
    status.setProblems([]);
    if (status.waiting === undefined) {
      status.setWaiting({ problem: 'Contacting the founders', repair: '' });
    }
    await machine.reloadSecrets();
    if ('fault' in machine.secretFile) {
      status.setWaiting({ problem: machine.secretFile.fault, repair: '' });
      return PAUSE_MS;
    }
    const contacts = await this.contactFounders(this.proposes);
    // Stop if an operator has bootstrapped or joined this daemon during the round.
    if (lifecycle.name !== 'not-initialised') return 0;
    const step = decideStep(machine.self, settings.founders, contacts);
    const hasProposed = this.proposes;
    this.proposes = step.kind === 'propose';
    if (step.kind === 'propose') {
      await machine.update((record) => withPromise(record, record.machine));
      return hasProposed ? PAUSE_MS : 0;
    }
    if (step.kind !== 'wait') return this.initialize(step);
    const hasChanged = status.setWaiting(describeWaiting(machine.self, settings, step.obstacles));
    return hasChanged ? PAUSE_AFTER_CHANGE_MS : PAUSE_MS;
  }

  /** Bootstraps or joins exactly as `microctl init` would. A failure is rolled back and logged there. */
  private async initialize(step: Extract<Step, { kind: 'join' | 'bootstrap' }>): Promise<number> {
    const { settings, status, membership, daemon, hookGate } = this.deps;
    if (hookGate.hooksUsedDatabase) {
      // Nest calls a startup hook only once, so only a new process can give the application a new database.
      const reason =
        'The daemon must restart to join the cluster again; start it if no service manager does';
      daemon.requestExit(new MicroclusterError('FAILED', { reason }));
      status.setWaiting({ problem: reason, repair: '' });
      return LONGEST_PAUSE_MS;
    }
    const action = step.kind === 'join' ? 'Joining the cluster' : 'Bootstrapping the cluster';
    // Keep the previous error during a retry, because it is more useful.
    if (this.failures === 0) status.setWaiting({ problem: action, repair: '' });
    const { name, founders } = settings;
    const token = step.kind === 'join' ? step.token : '';
    try {
      const others = founders.map((founder) => founder.address);
      const address = await resolveOwnAddress(settings.address, { others }, this.deps.args);
      const control = { name, address, config: {}, bootstrap: token === '', join_token: token };
      await membership.initialize(control);
      this.failures = 0;
      return 0;
    } catch (error) {
      if (this.deps.lifecycle.name !== 'not-initialised') return 0;
      status.setWaiting({
        problem: `${action} failed: ${errorMessage(error)}`,
        repair: 'the daemon retries by itself',
      });
      this.failures += 1;
      return backoffDelay(PAUSE_MS, LONGEST_PAUSE_MS, this.failures - 1);
    }
  }

  private async memberRound(): Promise<number> {
    const { args, settings, status, daemon, lifecycle } = this.deps;
    const { machine } = this;
    await machine.reloadSecrets();
    const signal = anySignal(daemon.signal, timeLimit(args.timeouts.statement));
    // Without a leader, the member still looks for a second cluster.
    const view: ClusterView | Error = await recordMembership(
      { ...this.deps, machine },
      signal,
    ).catch((error: unknown) => new Error(errorMessage(error)));
    if (lifecycle.name !== 'ready') return 0;
    if (!(view instanceof Error)) {
      this.secretHolders = view.secretHolders;
      if (view.incomplete === undefined) status.setWaiting(undefined);
    } else if (status.waiting !== undefined) {
      const problem = `The state of the new cluster is unknown: ${view.message}`;
      status.setWaiting({ problem, repair: '' });
    }
    if (machine.secrets.length === 0) this.contacts = [];
    else if (this.shouldContactFounders()) this.contacts = await this.contactFounders(false);
    const { contacts } = this;
    if (lifecycle.name !== 'ready') return 0;
    status.setProblems([
      ...findingsAbout(machine.self, contacts),
      ...findingsAboutSecret({ settings, machine }, this.secretHolders),
    ]);
    if (status.waiting === undefined) return Math.max(args.heartbeatIntervalMs, PAUSE_MS);
    if (view instanceof Error || view.incomplete === undefined) return PAUSE_MS;
    const missing = contacts.filter(({ founder }) => !view.members.includes(founder.name));
    const { size, expected } = view.incomplete;
    const hasChanged = status.setWaiting(describeIncomplete(machine.self, size, expected, missing));
    return hasChanged ? PAUSE_AFTER_CHANGE_MS : PAUSE_MS;
  }

  /** Whether this member contacts the founders in this round. Once a cluster has formed, only the doctor needs that. */
  private shouldContactFounders(): boolean {
    const members = this.deps.trust.list().length;
    this.memberRounds += 1;
    return (
      this.deps.status.waiting !== undefined ||
      this.memberRounds % Math.ceil(members / HELLOS_PER_ROUND) === 0
    );
  }

  private contactFounders(proposes: boolean): Promise<FounderContact[]> {
    const { args, settings, daemon } = this.deps;
    const { self, secrets } = this.machine;
    return Promise.all(
      settings.founders
        .filter(({ name }) => name !== self.name)
        .map(async (founder) => {
          const { via = founder.address } = routeTo(founder.address, args);
          const contact = await sendHello(via, { ...self, proposes }, secrets, daemon.signal);
          return { founder, contact };
        }),
    );
  }
}
