/** The first step of a rollback, in which the application undoes the work of its hooks. */
import type { EventLogger } from '../../errors/log-events.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import type { HookRunner } from '../hooks/hook-runner.js';
import { runHookWithTimeout } from '../hooks/hook-timeout.js';
import type { InitializationProgress } from './initialization-journal.js';

export interface CleanupDeps {
  readonly args: Pick<ParsedDaemonArgs, 'timeouts'>;
  readonly hooks: Pick<HookRunner, 'run'>;
  readonly logger: EventLogger;
}

/**
 * Runs `preRemove` with `force`, if the application has something to undo. A hook that fails or times out is logged,
 * and the rollback continues.
 *
 * @param signal aborts when the daemon stops
 * @param caller aborts when the caller of the bootstrap or join leaves
 * @throws the reason of `signal`. The next start then runs the hook again.
 */
export async function runCleanupHook(
  { args, hooks, logger }: CleanupDeps,
  progress: InitializationProgress,
  signal: AbortSignal,
  caller?: AbortSignal,
): Promise<void> {
  const attempts = progress.record.cleanupAttempts;
  if (attempts <= 0) return;
  const saveAttempts = (cleanupAttempts: number): Promise<void> =>
    progress.save({ cleanupAttempts }).catch((error: unknown) => {
      logger.error({ event: 'rollback-failed', step: 'journal', error });
    });
  signal.throwIfAborted();
  await saveAttempts(attempts - 1);
  try {
    await runHookWithTimeout(
      { hook: 'preRemove', timeoutMs: args.timeouts.request, caller, signal },
      (bounded) => hooks.run('preRemove', { signal: bounded }, { force: true }),
    );
  } catch (error) {
    signal.throwIfAborted();
    logger.error({ event: 'rollback-hook-failed', error });
  }
  await saveAttempts(0);
}
