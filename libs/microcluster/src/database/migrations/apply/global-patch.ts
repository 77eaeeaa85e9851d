/**
 * Runs `patch.global.sql`, a file of statements that an operator or a recovery leaves for the next start (protocol.md,
 * "State directory").
 */
import { randomUUID } from 'node:crypto';
import { rename } from 'node:fs/promises';
import path from 'node:path';
import {
  removeFileDurably,
  syncDirectory,
  writeFileAtomic,
} from '@microcluster/dqlite/internal/atomic-file';
import { errorMessage } from '../../../errors/causes.js';
import {
  isPresent,
  readIfPresent,
  readWithoutLossIfPresent,
} from '../../../state/file-presence.js';
import type { AnyConnection } from '../../sql/any-connection.js';
import { ScriptKeys } from '../../sql/script-keys.js';
import { planScript, ScriptState } from '../../sql/script-plan.js';
import { foreignKeysSetBy, type ScriptStep } from '../../sql/script-step.js';
import { stepsOf } from '../../sql/sql-batch.js';
import type { SqlSession } from '../../sql/sql-session.js';
import { patchIdOf, recordApplied, wasApplied, withPatchId } from './applied-patches.js';
import { rejectClusterTableChanges } from '../../tables/cluster-tables.js';

/** The statements that a recovery writes. They are idempotent, because each sets one value of one member. */
const RECOVERY_STATEMENT =
  /^\s*UPDATE core_cluster_members SET (?:address|certificate) = '(?:[^']|'')*' WHERE name = '(?:[^']|'')*'\s*;?\s*$/;

const { signal: NEVER } = new AbortController();

/** Whether `file` has statements that {@link applyGlobalPatch} has not run yet, or whose outcome is unknown. */
export async function hasGlobalPatch(file: string): Promise<boolean> {
  return (await isPresent(file)) || (await isPresent(asideOf(file)));
}

function asideOf(file: string): string {
  return `${file}.applying`;
}

/**
 * Runs the statements in `file` exactly once, in one transaction, if the file exists.
 *
 * The transaction records a random id. Just before the commit, the file gets that id and the suffix `.applying`, and
 * after the commit it is deleted. If the process crashes in between, the next call looks up the id, and runs the
 * statements again unless they took effect. The statements of a recovery are idempotent, so that file stays in place
 * until it has been applied.
 *
 * @param file the path of `patch.global.sql`
 * @returns whether there was a file
 * @throws Error `Failed to execute queries from <file>: …`. Nothing has changed, and the file is still in place, unless
 * the commit itself failed, which leaves the `.applying` file. The operator must resolve an `.applying` file that has
 * no id (from an earlier release), or that exists alongside a new patch file.
 */
export async function applyGlobalPatch(session: SqlSession, file: string): Promise<boolean> {
  const aside = asideOf(file);
  const wasInterrupted =
    (await isPresent(aside)) && (await resolveInterrupted(session, file, aside));
  let isAside = false;
  let isIdempotent = false;
  try {
    const text = await readWithoutLossIfPresent(file, 'it');
    if (text === undefined) return wasInterrupted;
    rejectClusterTableChanges(text);
    const steps = stepsOf(text);
    rejectSeveralTransactions(steps);
    isIdempotent = steps.every(({ sql }) => RECOVERY_STATEMENT.test(sql));
    const id = randomUUID();
    await withTransaction(session, steps, async (runSteps) => {
      if (!isIdempotent) await recordApplied(session, id);
      await runSteps();
      if (isIdempotent) return;
      await writeFileAtomic(file, withPatchId(text, id), 0o600);
      await rename(file, aside);
      isAside = true;
      await syncDirectory(path.dirname(file));
    });
  } catch (cause) {
    const detail = errorMessage(cause);
    const hint = isAside
      ? ` (the commit failed; the next start uses ${aside} to check whether it took effect)`
      : '';
    throw new Error(`Failed to execute queries from ${file}: ${detail}${hint}`, { cause });
  }
  await removeFileDurably(isIdempotent ? file : aside);
  return true;
}

/** Treats foreign keys as `microctl sql --transaction` does. */
async function withTransaction(
  session: SqlSession,
  steps: readonly ScriptStep[],
  work: (runSteps: () => Promise<void>) => Promise<void>,
): Promise<void> {
  const { withoutKeys } = await planScript(() => steps, true, NEVER);
  const state = new ScriptState();
  const keys = new ScriptKeys(connectionOf(session), {});
  const runSteps = async (): Promise<void> => {
    for (const step of steps) {
      state.advance(step);
      if (isTransactionControl(step) || foreignKeysSetBy(step) !== undefined) continue;
      await keys.beforeStep(step, state.keys);
      await (step.returnsRows ? session.query(step.sql) : session.execute(step.sql));
    }
  };
  await keys.use(withoutKeys.has(0) ? 'off' : 'on');
  try {
    await session.transaction(() => work(runSteps));
  } finally {
    await keys.use('on');
  }
}

/** Supports only the queries of {@link ScriptKeys}, whose parameters are strings and whose columns have distinct names. */
function connectionOf(session: SqlSession): Pick<AnyConnection, 'run'> {
  return {
    async run(sql, parameters) {
      const rows = await session.query(sql, parameters?.map(String));
      return { columns: [], rows: rows.map(Object.values), rowsAffected: 0 };
    },
  };
}

/**
 * Resolves an interrupted commit. If the patch did not take effect, this restores its file, so that it runs again.
 *
 * @returns whether the statements took effect
 */
async function resolveInterrupted(
  session: SqlSession,
  file: string,
  aside: string,
): Promise<boolean> {
  const id = patchIdOf((await readIfPresent(aside)) ?? '');
  if (id === undefined || (await isPresent(file))) {
    throw new Error(
      `Failed to execute queries from ${aside}: an earlier start was interrupted while committing them. Check ` +
        `whether they took effect, then delete it, or rename it to ${path.basename(file)}`,
    );
  }
  const isApplied = await wasApplied(session, id);
  if (isApplied) await removeFileDurably(aside);
  else {
    await rename(aside, file);
    await syncDirectory(path.dirname(file));
  }
  return isApplied;
}

/** Allows one transaction that encloses all statements except pragmas, as in a dump or a table rebuild. */
function rejectSeveralTransactions(steps: readonly ScriptStep[]): void {
  const count = steps.filter(isTransactionControl).length;
  const others = steps.filter(({ verb }) => verb !== 'PRAGMA');
  const isAround = others[0]?.control === 'begin' && others.at(-1)?.control === 'commit';
  if (count === 0 || (count === 2 && isAround)) return;
  throw new Error(
    'the whole file runs in one transaction, so remove BEGIN, COMMIT and ROLLBACK. Put statements that need ' +
      'separate transactions into separate patches',
  );
}

function isTransactionControl({ control }: ScriptStep): boolean {
  return control === 'begin' || control === 'commit' || control === 'rollback';
}
