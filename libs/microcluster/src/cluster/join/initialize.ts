/** The first steps, last steps and rollback that bootstrap and join share (protocol.md, "Bootstrap and join"). */
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { lacksInodes } from '@microcluster/dqlite/internal/file-system';
import { inodeShortage } from '../../database/engine/space-guard.js';
import { failedWith } from '../../errors/failed-with.js';
import type { EventLogger } from '../../errors/log-events.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import { backupMarkFile } from '../../state/backup-mark.js';
import { DEFAULT_ORGANIZATION, generateKeyPair } from '../../state/certificates/generate.js';
import { isGeneratedPair } from '../../state/certificates/generated-pairs.js';
import { backUpOperatorKeys } from '../../state/certificates/operator-keys.js';
import { dnsNamesOf } from '../../state/certificates/inspect.js';
import { writeKeyPair } from '../../state/certificates/key-pair-files.js';
import { requireUsable } from '../certificates/handshake-check.js';
import type { HookRunner } from '../hooks/hook-runner.js';
import type { CallerDeadline } from '../hooks/hook-timeout.js';
import type { InitConfig } from '../hooks/lifecycle-hooks.js';
import type { Daemon } from '../member/daemon.js';
import type { Failpoint } from '../member/failpoints.js';
import type { ForgetDeps } from '../member/forget-member.js';
import type { MemberRuntime } from '../member/member-runtime.js';
import { StepRun, type Step } from '../member/steps.js';
import type { CoreTables } from '../records/core-tables.js';
import type { Rebuild } from '../records/rebuild.js';
import type { UpgradeCoordinator } from '../upgrade/upgrade-coordinator.js';
import { runCleanupHook } from './cleanup-hook.js';
import {
  CLEANUP_ATTEMPTS,
  initializationJournal,
  InitializationProgress,
} from './initialization-journal.js';
import { settleKeys, undoInitialization } from './undo-initialization.js';

export interface InitializationDeps extends ForgetDeps {
  readonly args: Pick<ParsedDaemonArgs, 'timeouts'>;
  readonly daemon: Daemon;
  readonly runtime: MemberRuntime;
  readonly upgrades: UpgradeCoordinator;
  readonly coreTables: CoreTables;
  readonly hooks: HookRunner;
  readonly rebuild: Pick<Rebuild, 'load'>;
  readonly logger: EventLogger;
}

/** What a request or the setup page adds to a bootstrap or join. */
export interface InitializationOptions {
  readonly deadline?: CallerDeadline;
  /** Called before each step. Its error fails the operation. */
  readonly beforeStep?: (step: Failpoint) => Promise<void>;
  /** Fails a join if the members cannot connect to this machine, even if it listens on its address. */
  readonly mustBeReachable?: boolean;
  /** Replaces a generated member key, even if this machine does not seem to be a copy of a disk image. */
  readonly renewsKey?: boolean;
}

/** The new member's name, address and application-defined configuration. */
export interface InitializationRequest extends InitializationOptions {
  readonly name: string;
  /** A canonical `ip:port` or `host:port`. */
  readonly address: string;
  readonly config: InitConfig;
  /** Aborts when the caller disconnects, for example when the operator presses Ctrl-C. Formation has no caller. */
  readonly caller: AbortSignal | undefined;
  /** Aborts when the caller gets its result, which is after the application has started. */
  readonly ended: AbortSignal;
}

/** One bootstrap or join. */
export interface Initialization extends InitializationRequest {
  readonly operation: 'bootstrap' | 'join';
  /** Aborts when the caller leaves or the daemon stops. */
  readonly signal: AbortSignal;
  readonly progress: InitializationProgress;
}

/**
 * Runs the steps of a bootstrap or join. If one fails, all are rolled back without a restart, and the daemon is
 * uninitialized again. If the daemon stops first, or cannot wipe its state, its next start finishes the rollback.
 *
 * @param steps all steps, including {@link firstSteps}, {@link openToHooks} and {@link lastSteps}
 * @throws the error of the failed step
 */
export async function initializeMember(
  deps: InitializationDeps,
  operation: Initialization['operation'],
  request: InitializationRequest,
  steps: (initialization: Initialization) => readonly Step[],
): Promise<void> {
  const { daemon, state, logger } = deps;
  const { name, address, caller } = request;
  daemon.checkCoreAddress(address);
  daemon.transition({ type: 'start' });
  const record = { operation, name, address, isAccepted: false, cleanupAttempts: 0 };
  const progress = new InitializationProgress(state.path, record);
  const signal = anySignal(daemon.signal, caller);
  const run = new StepRun(deps);
  try {
    // Check before the first step, because a rollback creates files too.
    if (lacksInodes(state.path)) throw inodeShortage(state.path);
    for (const step of steps({ ...request, operation, signal, progress })) {
      await request.beforeStep?.(step.done);
      await run.run([step]);
    }
    daemon.transition({ type: 'opened' });
  } catch (error) {
    logger.error({ event: `${operation}-failed`, name, error });
    if (daemon.accepts({ type: 'reset' })) {
      const rollback = daemon.rollBack({
        cleanUp: (stopped) => runCleanupHook(deps, progress, stopped, caller),
        async forget() {
          await run.undo();
          if (run.isDone(`${operation}:noted`)) await undoInitialization(deps);
          else await initializationJournal.end(state.path);
        },
      });
      // If the wipe fails, the process exits. The journal and the partial wipe remain for the next start.
      await rollback.catch((failure: unknown) => {
        logger.error({ event: 'rollback-failed', step: 'state', error: failure });
      });
    }
    throw error;
  }
  await settleKeys(deps);
}

/** Writes the journal, runs the `preInit` hook, which may veto, and sets the member's name, address and certificate. */
export function firstSteps(
  deps: InitializationDeps,
  initialization: Initialization,
): readonly Step[] {
  const { state, identity } = deps;
  const { operation, name, address, progress } = initialization;
  return [
    {
      done: `${operation}:noted`,
      async run() {
        await backUpOperatorKeys(state.path);
        await progress.save();
        identity.name = name;
        identity.address = address;
      },
    },
    { done: `${operation}:pre-init-hook-run`, run: () => runPreInit(deps, initialization) },
    {
      done: `${operation}:prepared`,
      async run() {
        await state.writeDaemonConfig({ name, address, servers: {} });
        await ensureServerCertificate(deps, initialization);
        // With the mark of a lost cluster, the backups of the new one would replace that cluster's backups.
        await backupMarkFile.remove(state.path);
      },
    },
  ];
}

/** Call it once the database has this release's schema and this member's row, before a hook can write to it. */
export async function openToHooks(
  { daemon, rebuild }: InitializationDeps,
  { progress }: Initialization,
): Promise<void> {
  await rebuild.load();
  await progress.save({ hasDatabase: true });
  daemon.transition({ type: 'opened-to-hooks' });
}

/**
 * Commits the operation. After the first of these steps, a crash no longer rolls it back.
 *
 * @param complete records the completion for the other members
 */
export function lastSteps(
  { state }: InitializationDeps,
  { operation, signal }: Initialization,
  complete: () => Promise<void> = () => Promise.resolve(),
): readonly Step[] {
  return [
    {
      done: `${operation}:note-removed`,
      async run() {
        // A hook may have ignored its signal. This is the last point at which the caller can cancel.
        signal.throwIfAborted();
        await initializationJournal.end(state.path);
      },
    },
    { done: `${operation}:completed`, run: complete },
  ];
}

/**
 * A rollback runs `preRemove` only after every `preInit` hook has accepted the machine. Until then, the machine may hold
 * the data of another cluster, which `preRemove` would delete.
 */
async function runPreInit(
  { hooks }: InitializationDeps,
  { operation, config, signal, progress }: Initialization,
): Promise<void> {
  signal.throwIfAborted();
  await hooks
    .run('preInit', { signal }, { bootstrap: operation === 'bootstrap', config })
    .catch(failedWith('Failed to run pre-init hook before starting the API'));
  // An interrupted hook may have returned without finishing its check.
  signal.throwIfAborted();
  await progress.save({ isAccepted: true, cleanupAttempts: CLEANUP_ATTEMPTS });
}

/**
 * Regenerates the member certificate if it lacks the member's name (protocol.md, "Bootstrap and join"), or if other
 * machines may have its key.
 */
async function ensureServerCertificate(
  { state, identity }: InitializationDeps,
  { name, renewsKey = identity.mayBeCopy }: Initialization,
): Promise<void> {
  const mayBeShared =
    renewsKey && (await isGeneratedPair(state.path, 'server', DEFAULT_ORGANIZATION));
  if (mayBeShared || !dnsNamesOf(identity.server.certificate).includes(name)) {
    identity.server = await generateKeyPair({ commonName: name });
    await writeKeyPair(state.path, 'server', identity.server);
  } else await requireUsable(state.path, 'server', identity.server);
}
