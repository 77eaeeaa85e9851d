/** Bootstraps or joins a cluster for a client that has the setup code, and adds a new cluster's first user. */
import { hostname } from 'node:os';
import { z } from 'zod';
import { rememberInterface } from '../../cluster/address-change/follow-ip.js';
import type { LifecycleHookGate } from '../../cluster/hooks/lifecycle-hook-gate.js';
import type { RunningHooks } from '../../cluster/hooks/running-hooks.js';
import { auditActionOf, type Membership } from '../../cluster/join/membership.js';
import type { DaemonState } from '../../cluster/member/daemon-state.js';
import type { Daemon } from '../../cluster/member/daemon.js';
import type { Failpoint } from '../../cluster/member/failpoints.js';
import type { CoreTables } from '../../cluster/records/core-tables.js';
import { checkField, inField } from '../../errors/field-error.js';
import { badRequest, MicroclusterError } from '../../errors/microcluster-error.js';
import { NEW_TOKEN } from '../../errors/reasons.js';
import type { Actor } from '../../http/access/actor.js';
import type { Authorizer } from '../../http/authorization/authorizer.js';
import { outcomeOf } from '../../http/authorization/request-audit.js';
import { decodeJoinToken } from '../../protocol/join-token.js';
import { nameFault } from '../../protocol/member-name.js';
import type { Control } from '../../protocol/schemas.js';
import type {
  SetupAdministrator,
  SetupBootstrap,
  SetupJoin,
  SetupStatus,
} from '../../protocol/setup.js';
import { STATE_LAYOUT } from '../../state/layout.js';
import type { StateDirectory } from '../../state/state-directory.js';
import { StateFile, textFormat } from '../../state/state-file.js';
import { requireStrongPassword } from '../users/password-rules.js';
import type { UserAccounts } from '../users/user-accounts.js';
import { describeFailure } from './describe-failure.js';
import { ACTIVITIES, offeredAddresses, type AddressSettings } from './describe-setup.js';
import type { SetupCode } from './setup-code.js';

/** No user can have this name. */
const ACTOR: Actor = { name: 'setup code', kind: 'anonymous', scopes: ['admin'] };
const READ_TIMEOUT_MS = 5_000;

/** Exists from a bootstrap on the setup page until the cluster has a user. A rollback wipes it. */
const MARK = new StateFile({
  entry: STATE_LAYOUT.setupMark,
  format: textFormat(z.string()),
  onCorrupt: { action: 'ignore' },
});

export interface SetupDeps {
  readonly isEnabled: boolean;
  readonly args: AddressSettings;
  readonly state: Pick<StateDirectory, 'path'>;
  readonly code: Pick<SetupCode, 'discard'>;
  readonly lifecycle: Pick<DaemonState, 'name' | 'onTransition' | 'databaseStatus'>;
  readonly daemon: Pick<Daemon, 'signal'>;
  readonly membership: Pick<Membership, 'initialize'>;
  readonly hookGate: Pick<LifecycleHookGate, 'hooksUsedDatabase'>;
  readonly runningHooks: Pick<RunningHooks, 'names'>;
  readonly coreTables: Pick<CoreTables, 'read'>;
  readonly accounts: Pick<UserAccounts, 'add'>;
  readonly authorizer: Pick<Authorizer, 'begin' | 'flushAudit' | 'record'>;
}

/** An operation outlasts its request, so that a reload of the page does not roll it back. */
interface Operation {
  /** The IP address of the client that has started it. */
  readonly source: string;
  readonly canceled: AbortController;
  activity: string;
}

export class Setup {
  /** Why this member cannot start, and what to do about it. */
  notice: string | undefined;
  private operation: Operation | undefined;
  private failure: string | undefined;
  private attempt: SetupStatus['attempt'];
  /** Whether the setup is known to be over, until the member is reset. */
  private isFinished = false;

  constructor(private readonly deps: SetupDeps) {
    deps.lifecycle.onTransition((state) => {
      this.isFinished = false;
      this.notice = deps.isEnabled && state.name === 'starting' ? state.notice : undefined;
      if (state.name === 'ready') void this.tryToFinish();
    });
  }

  /** Whether the machine shows the setup page while it is not in a cluster. */
  get isEnabled(): boolean {
    return this.deps.isEnabled;
  }

  /** Whether the setup code works. The first call that finds the setup finished deletes its files. */
  async isOpen(): Promise<boolean> {
    const { isEnabled, lifecycle, code, state } = this.deps;
    if (!isEnabled) return false;
    if (this.operation !== undefined || lifecycle.name === 'not-initialised') return true;
    if (lifecycle.name !== 'ready' || this.isFinished) return false;
    if (await this.lacksAdministrator()) return true;
    this.failure = undefined;
    this.attempt = undefined;
    await code.discard();
    await MARK.remove(state.path);
    this.isFinished = true;
    return false;
  }

  /** Call it only while the setup is open. */
  status(): SetupStatus {
    return {
      stage: this.stage(),
      name: hostname().replace(/\..*/, ''),
      addresses: offeredAddresses(this.deps.args),
      activity: this.activity() ?? null,
      failure: this.failure ?? null,
      ...(this.attempt && { attempt: this.attempt }),
    };
  }

  /** Checks the administrator first, so that a weak password does not leave a cluster without a user. */
  async bootstrap(request: SetupBootstrap, source: string): Promise<void> {
    const member = this.checkMember(request);
    checkField('password', () => requireStrongPassword(request.password, request.user));
    await this.run('new', source, async (operation) => {
      const { rebuild = false } = request;
      await this.initialize(operation, { ...member, bootstrap: true, rebuild, join_token: '' });
      await this.addUser(operation, request);
    });
  }

  async join(request: SetupJoin, source: string): Promise<void> {
    const member = this.checkMember(request);
    try {
      decodeJoinToken(request.token);
    } catch {
      const reason = `This is not a complete join token. Copy all of it, and nothing else. ${NEW_TOKEN}`;
      throw inField('token', badRequest(reason));
    }
    await this.run('new', source, (operation) =>
      this.initialize(operation, { ...member, bootstrap: false, join_token: request.token }),
    );
  }

  /** Finishes a {@link bootstrap} that was interrupted before it had added the user. */
  async addAdministrator(request: SetupAdministrator, source: string): Promise<void> {
    checkField('password', () => requireStrongPassword(request.password, request.user));
    if (!(await this.lacksAdministrator())) throw stageChanged();
    await this.run('administrator', source, (operation) => this.addUser(operation, request));
  }

  /** Runs `install`, which hands an update file to the installer of a machine that is in no cluster. */
  async update(source: string, install: () => Promise<void>): Promise<void> {
    if (this.stage() !== 'new') throw stageChanged();
    this.failure = undefined;
    await this.audited({ source }, { action: 'update.upload', target: hostname() }, install);
  }

  /** Rolls back the running bootstrap or join, unless it has already completed. */
  cancel(): void {
    const reason = 'The operation was canceled';
    this.operation?.canceled.abort(new MicroclusterError('FAILED', { reason }));
  }

  private stage(): SetupStatus['stage'] {
    const { lifecycle, hookGate } = this.deps;
    if (this.operation !== undefined) return 'running';
    if (lifecycle.name === 'ready') return 'administrator';
    return hookGate.hooksUsedDatabase ? 'restarting' : 'new';
  }

  private activity(): string | undefined {
    const { lifecycle, runningHooks } = this.deps;
    if (this.operation === undefined) return undefined;
    const [hook] = runningHooks.names;
    if (lifecycle.name === 'resetting' || hook === 'preRemove') return 'Undoing the changes';
    if (lifecycle.name === 'waiting') return lifecycle.databaseStatus().text;
    return hook === undefined ? this.operation.activity : `Running the application's hook ${hook}`;
  }

  private checkMember({
    name,
    address,
  }: SetupBootstrap | SetupJoin): Pick<Control, 'name' | 'address' | 'config'> {
    const parsed = name.trim();
    const fault = nameFault(parsed);
    if (fault !== undefined) throw inField('name', badRequest(fault));
    const offered = offeredAddresses(this.deps.args);
    if (offered.includes(address)) return { name: parsed, address, config: {} };
    throw inField(
      'address',
      badRequest(`Choose one of this machine's addresses: ${offered.join(', ')}`),
    );
  }

  /** @throws MicroclusterError `CONFLICT` in any other stage than `stage`; `FAILED` with the cause of a failure */
  private async run(
    stage: SetupStatus['stage'],
    source: string,
    work: (operation: Operation) => Promise<void>,
  ): Promise<void> {
    if (this.stage() !== stage) throw stageChanged();
    this.failure = undefined;
    this.operation = {
      source,
      canceled: new AbortController(),
      activity: 'Preparing this machine',
    };
    try {
      await work(this.operation);
    } catch (error) {
      // Drop the status and the reason of a peer's response, which a client would attribute to this machine.
      this.failure = describeFailure(error);
      throw new MicroclusterError('FAILED', { reason: this.failure });
    } finally {
      this.operation = undefined;
      await this.tryToFinish();
    }
  }

  private initialize(operation: Operation, control: Control): Promise<void> {
    const { membership, state, lifecycle } = this.deps;
    const { name, address, bootstrap, rebuild } = control;
    this.attempt = {
      operation: rebuild ? 'rebuild' : bootstrap ? 'bootstrap' : 'join',
      name,
      address,
    };
    const beforeStep = async (step: Failpoint): Promise<void> => {
      operation.activity = ACTIVITIES[step] ?? operation.activity;
      // The journal exists by now, so the mark survives only if this very bootstrap completes.
      if (step === 'bootstrap:prepared') await MARK.write(state.path, '');
      if (step.endsWith(':prepared'))
        await rememberInterface(state.path, address, { isChosen: true });
    };
    const action = auditActionOf(control);
    const { signal } = operation.canceled;
    return this.audited(operation, { action, target: name }, async () => {
      try {
        await membership.initialize(control, signal, {
          beforeStep,
          mustBeReachable: true,
          renewsKey: true,
        });
      } catch (error) {
        // The interrupted step fails with an error of its own, which can claim an unknown outcome despite the rollback.
        throw signal.aborted && lifecycle.name === 'not-initialised' ? signal.reason : error;
      }
    });
  }

  private addUser(
    operation: Operation,
    { user: name, password }: SetupAdministrator,
  ): Promise<void> {
    const { accounts, daemon } = this.deps;
    operation.activity = 'Adding the administrator';
    return this.audited(
      operation,
      { action: 'user.add', target: name, detail: 'scopes admin' },
      () =>
        accounts.add(ACTOR, { name, password, scopes: ['admin'] }, daemon.signal, {
          isFirst: true,
        }),
    );
  }

  /** The router cannot write the entries, because the caller is anonymous to it, and may leave before the outcome. */
  private async audited(
    { source }: Pick<Operation, 'source'>,
    what: { readonly action: string; readonly target: string; readonly detail?: string },
    change: () => Promise<unknown>,
  ): Promise<void> {
    const { authorizer } = this.deps;
    const entry = { actor: ACTOR, source, detail: undefined, ...what };
    const replace = authorizer.begin({ ...entry, outcome: 'unknown' });
    await authorizer.flushAudit();
    try {
      await change();
    } catch (error) {
      const { outcome, code } = outcomeOf({ error, handler: 'failed' });
      await authorizer.record({ ...entry, outcome, detail: code }, replace);
      throw error;
    }
    await authorizer.record({ ...entry, outcome: 'succeeded' }, replace);
  }

  private async lacksAdministrator(): Promise<boolean> {
    const { state, coreTables } = this.deps;
    if ((await MARK.read(state.path)) === undefined) return false;
    return !(await coreTables.read(({ users }) => users.exists(), { deadlineMs: READ_TIMEOUT_MS }));
  }

  /** Ignores a failure, because the next request or start tries again, and a member accepts no code meanwhile. */
  private async tryToFinish(): Promise<void> {
    await this.isOpen().catch(() => undefined);
  }
}

function stageChanged(): MicroclusterError {
  const reason = 'The setup of this machine is at another step; reload the page';
  return new MicroclusterError('CONFLICT', { reason });
}
