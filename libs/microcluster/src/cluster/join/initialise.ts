/** What bootstrap and join have in common: their first and last steps, and undoing all of them (protocol.md, "Bootstrap and join"). */
import type { LoggerService } from '@nestjs/common';
import { failedWith } from '../../errors/failed-with.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import { generateKeyPair } from '../../state/certificates/generate.js';
import { keepFoundKeys } from '../../state/certificates/found-keys.js';
import { dnsNamesOf } from '../../state/certificates/inspect.js';
import { writeKeyPair } from '../../state/certificates/key-pair-files.js';
import { requireUsable } from '../certificates/rehearsal.js';
import { runWithin } from '../hooks/hook-limit.js';
import type { HookRunner } from '../hooks/hook-runner.js';
import type { InitConfig } from '../hooks/lifecycle-hooks.js';
import type { Daemon } from '../member/daemon.js';
import type { ForgetDeps } from '../member/forget-member.js';
import type { MemberRuntime } from '../member/member-runtime.js';
import { StepRun, type Step } from '../member/steps.js';
import type { SchemaGate } from '../upgrade/schema-gate.js';
import { beginInitialisation, endInitialisation } from './initialisation-note.js';
import { settleKeys, undoInitialisation } from './undo-initialisation.js';

/** What the initialisation of a member works on. */
export interface InitialisationDeps extends ForgetDeps {
  readonly args: Pick<ParsedDaemonArgs, 'timeouts'>;
  readonly daemon: Daemon;
  readonly runtime: MemberRuntime;
  readonly schema: SchemaGate;
  readonly hooks: HookRunner;
  readonly logger: LoggerService;
}

/** Name, address and free configuration of the member to be. */
export interface InitialisationRequest {
  readonly name: string;
  /** `ip:port`, canonical. */
  readonly address: string;
  readonly config: InitConfig;
}

/** Which of the two. */
export type Initialisation = 'bootstrap' | 'join';

/**
 * Runs the steps of a bootstrap or join. When one fails, everything is undone, in process, and the daemon is not
 * initialised again; where the state cannot be wiped, the process ends, and its next start undoes the rest before
 * anything else.
 *
 * @param asked aborts when whoever asked for it has gone away, such as an operator by Ctrl-C
 * @param steps all of them, those of {@link firstSteps} and {@link lastSteps} included
 * @throws the error of the step that failed
 */
export async function initialiseMember(
  deps: InitialisationDeps,
  operation: Initialisation,
  request: InitialisationRequest,
  asked: AbortSignal,
  steps: (signal: AbortSignal) => readonly Step[],
): Promise<void> {
  const { daemon, state, logger } = deps;
  daemon.checkCoreAddress(request.address);
  daemon.transition({ type: 'start' });
  const run = new StepRun(deps);
  try {
    await run.run(steps(AbortSignal.any([daemon.signal, asked])));
    daemon.transition({ type: 'opened' });
  } catch (error) {
    logger.error({ event: `${operation}-failed`, name: request.name, error });
    if (!daemon.isShuttingDown()) {
      const undo = async () => {
        await run.undo();
        if (run.isDone(`${operation}:noted`)) await undoInitialisation(deps);
        else await endInitialisation(state.path);
      };
      // It ends the process where the state cannot be wiped: the note, and a wipe that has begun, stay for the next start.
      await daemon.reset(undo).catch((failure: unknown) => {
        logger.error({ event: 'rollback-failed', step: 'state', error: failure });
      });
    }
    throw error;
  }
  await settleKeys(deps);
}

/** The application may object; then this is a member by name, address and certificate. */
export function firstSteps(
  deps: InitialisationDeps,
  operation: Initialisation,
  { name, address, config }: InitialisationRequest,
  signal: AbortSignal,
): readonly Step[] {
  const { state, identity, hooks } = deps;
  const isBootstrap = operation === 'bootstrap';
  return [
    {
      done: `${operation}:noted`,
      async run() {
        await keepFoundKeys(state.path);
        await beginInitialisation(state.path, { operation, name });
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
      },
      undo: () => runPreRemove(deps),
    },
  ];
}

/**
 * From here on, a crash leaves a member behind.
 *
 * @param complete makes it final for others
 */
export function lastSteps(
  { state }: InitialisationDeps,
  operation: Initialisation,
  signal: AbortSignal,
  complete: () => Promise<void> = () => Promise.resolve(),
): readonly Step[] {
  return [
    {
      done: `${operation}:note-removed`,
      async run() {
        // A hook may not have looked at its signal; from here on it is too late to go away.
        signal.throwIfAborted();
        await endInitialisation(state.path);
      },
    },
    { done: `${operation}:completed`, run: complete },
  ];
}

/**
 * Lets the application undo what its hooks have done, in the time of one request: the state is wiped in any case. Whoever
 * asked may have gone away, which is no reason not to.
 */
async function runPreRemove({ daemon, hooks, args }: InitialisationDeps): Promise<void> {
  const { signal } = daemon;
  await runWithin({ hook: 'preRemove', limitMs: args.timeouts.request, signal }, (bounded) =>
    hooks.run('preRemove', { signal: bounded }, { force: true }),
  );
}

/** The server certificate must carry the member's name; one that does not is made anew (protocol.md, "Bootstrap and join"). */
async function ensureServerCertificate(
  { state, identity }: InitialisationDeps,
  name: string,
): Promise<void> {
  if (!dnsNamesOf(identity.server.certificate).includes(name)) {
    identity.server = await generateKeyPair({ commonName: name });
    await writeKeyPair(state.path, 'server', identity.server);
  } else await requireUsable(state.path, 'server', identity.server);
}
