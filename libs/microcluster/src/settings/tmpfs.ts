/** Keeps a production member off file systems that a reboot empties. */
import { isInMemory } from '@microcluster/dqlite/internal/file-system';
import { explain } from '../errors/hints.js';
import { InvalidValueError } from '../errors/invalid-value-error.js';
import { PROBLEMS } from '../errors/problems.js';
import { parseEnvFlag } from '../protocol/operator-input/typed-word.js';
import type { StateDirectory } from '../state/state-directory.js';
import type { ParsedDaemonArgs } from './parse-daemon-args.js';
import { isTestProcess } from './test-process.js';

type Directories = Pick<StateDirectory, 'path' | 'databasePath'>;
type Args = Pick<ParsedDaemonArgs, 'allowTmpfs'>;

/** Whether a test or the environment declares the data disposable. */
export function isDisposable(args?: Args): boolean {
  const isAllowed = parseEnvFlag(process.env['STATE_DIR_ALLOW_TMPFS'] ?? '');
  return isAllowed === true || args?.allowTmpfs === true || isTestProcess();
}

/** The directory that is on tmpfs or ramfs, unless the data is disposable. */
export async function findOnTmpfs(state: Directories, args?: Args): Promise<string | undefined> {
  if (isDisposable(args)) return undefined;
  if (await isInMemory(state.path)) return state.path;
  return (await isInMemory(state.databasePath)) ? state.databasePath : undefined;
}

export async function rejectTmpfs(state: Directories, args: Args): Promise<void> {
  const directory = await findOnTmpfs(state, args);
  if (directory === undefined) return;
  throw new InvalidValueError(`Cannot use ${directory}: ${explain(PROBLEMS.STATE_ON_TMPFS)}`);
}
