/** The first steps, last steps and rollback that bootstrap and join share (protocol.md, "Bootstrap and join"). */
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { failedWith } from '../../errors/failed-with.js';
import type { EventLogger } from '../../errors/log-events.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import { backupMarkFile } from '../../state/backup-mark.js';
import { generateKeyPair } from '../../state/certificates/generate.js';
import { backUpOperatorKeys } from '../../state/certificates/operator-keys.js';
import { dnsNamesOf } from '../../state/certificates/inspect.js';
import { writeKeyPair } from '../../state/certificates/key-pair-files.js';
import { requireUsable } from '../certificates/handshake-check.js';
import { runHookWithTimeout } from '../hooks/hook-timeout.js';
import type { HookRunner } from '../hooks/hook-runner.js';
import type { InitConfig } from '../hooks/lifecycle-hooks.js';
import type { Daemon } from '../member/daemon.js';
import type { ForgetDeps } from '../member/forget-member.js';
import type { MemberRuntime } from '../member/member-runtime.js';
import { StepRun, type Step } from '../member/steps.js';
import type { CoreTables } from '../records/core-tables.js';
import type { UpgradeCoordinator } from '../upgrade/upgrade-coordinator.js';
import { initializationJournal } from './initialization-journal.js';
import { settleKeys, undoInitialization } from './undo-initialization.js';

export interface InitializationDeps extends ForgetDeps {
  readonly args: Pick<ParsedDaemonArgs, 'timeouts'>;
  readonly daemon: Daemon;
  readonly runtime: MemberRuntime;
  readonly upgrades: UpgradeCoordinator;
  readonly coreTables: CoreTables;
  readonly hooks: HookRunner;
  readonly logger: EventLogger;
}

/** The new member's name, address and application-defined configuration. */
export interface InitializationRequest {
  readonly name: string;
  /** A canonical `ip:port` or `host:port`. */
  readonly address: string;
  readonly config: InitConfig;
}

export type Initialization = 'bootstrap' | 'join';

/**
 * Runs the steps of a bootstrap or join. If one fails, all are rolled back without a restart, and the daemon is
 * uninitialized again. If the state cannot be wiped, the process exits, and its next start finishes the rollback first.
 *
 * @param callerSignal aborts when the caller disconnects, for example when the operator presses Ctrl-C
 * @param steps all steps, including {@link firstSteps} and {@link lastSteps}
 * @throws the error of the failed step
 */
export async function initializeMember(
  deps: InitializationDeps,
  operation: Initialization,
  request: InitializationRequest,
  callerSignal: AbortSignal,
  steps: (signal: AbortSignal) => readonly Step[],
): Promise<void> {
  const { daemon, state, logger } = deps;
  daemon.checkCoreAddress(request.address);
  daemon.transition({ type: 'start' });
  const run = new StepRun(deps);
  try {
    await run.run(steps(anySignal(daemon.signal, callerSignal)));
    daemon.transition({ type: 'opened' });
  } catch (error) {
    logger.error({ event: `${operation}-failed`, name: request.name, error });
    if (!daemon.isShuttingDown()) {
      const undo = async () => {
        await run.undo();
        if (run.isDone(`${operation}:noted`)) await undoInitialization(deps);
        else await initializationJournal.end(state.path);
      };
      // If the wipe fails, reset() exits the process. The journal and the partial wipe remain for the next start.
      await daemon.reset(undo).catch((failure: unknown) => {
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
  operation: Initialization,
  { name, address, config }: InitializationRequest,
  signal: AbortSignal,
): readonly Step[] {
  const { state, identity, hooks } = deps;
  const isBootstrap = operation === 'bootstrap';
  return [
    {
      done: `${operation}:noted`,
      async run() {
        await backUpOperatorKeys(state.path);
        await initializationJournal.begin(state.path, { operation, name });
      },
    },
    {
      done: `${operation}:pre-init-hook-run`,
      run: () =>
        hooks
          .run('preInit', { signal }, { bootstrap: isBootstrap, config })
          .catch(failedWith('Failed to run pre-init hook before starting the API')),
    },
    {
      done: `${operation}:prepared`,
      async run() {
        identity.name = name;
        identity.address = address;
        await state.writeDaemonConfig({ name, address, servers: {} });
        await ensureServerCertificate(deps, name);
        // With the mark of a lost cluster, the backups of the new one would replace that cluster's backups.
        await backupMarkFile.remove(state.path);
      },
      undo: () => runPreRemove(deps),
    },
  ];
}

/**
 * Commits the operation. After the first of these steps, a crash no longer rolls it back.
 *
 * @param complete records the completion for the other members
 */
export function lastSteps(
  { state }: InitializationDeps,
  operation: Initialization,
  signal: AbortSignal,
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
 * Lets the application undo the work of its hooks, within one request timeout. The state is wiped regardless. The hook
 * runs even if the caller has disconnected.
 */
async function runPreRemove({ daemon, hooks, args }: InitializationDeps): Promise<void> {
  const { signal } = daemon;
  await runHookWithTimeout(
    { hook: 'preRemove', timeoutMs: args.timeouts.request, signal },
    (bounded) => hooks.run('preRemove', { signal: bounded }, { force: true }),
  );
}

/** Regenerates the member certificate unless it contains the member's name (protocol.md, "Bootstrap and join"). */
async function ensureServerCertificate(
  { state, identity }: InitializationDeps,
  name: string,
): Promise<void> {
  if (!dnsNamesOf(identity.server.certificate).includes(name)) {
    identity.server = await generateKeyPair({ commonName: name });
    await writeKeyPair(state.path, 'server', identity.server);
  } else await requireUsable(state.path, 'server', identity.server);
}
