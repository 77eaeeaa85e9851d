/** Runs `patch.global.sql`, a file of statements that an operator or a recovery leaves for the next start (protocol.md, "State directory"). */
import { randomUUID } from 'node:crypto';
import { rename } from 'node:fs/promises';
import path from 'node:path';
import {
  removeFileDurably,
  syncDirectory,
  writeFileAtomic,
} from '@microcluster/dqlite/internal/atomic-file';
import { errorMessage } from '../../errors/causes.js';
import { isPresent, readIfPresent, readWithoutLossIfPresent } from '../../state/file-presence.js';
import type { SqlSession } from '../sql/sql-session.js';
import { writtenStatements, type SqlStatement } from '../sql/sql-splitter.js';
import { markOf, noteApplied, wasApplied, withMark } from './applied-patches.js';
import { refuseLostTables } from './cluster-tables.js';

/** Gives a member one value, and gives it the same one the next time. */
const OF_RECOVERY =
  /^\s*UPDATE core_cluster_members SET (?:address|certificate) = '(?:[^']|'')*' WHERE name = '(?:[^']|'')*'\s*;?\s*$/;

/** Whether there are statements at `file` that {@link applyGlobalPatch} has not run yet, or may not have. */
export async function hasGlobalPatch(file: string): Promise<boolean> {
  return (await isPresent(file)) || (await isPresent(asideOf(file)));
}

function asideOf(file: string): string {
  return `${file}.applying`;
}

/**
 * Runs the statements of `file`, if it exists, in one transaction. Just before the commit the file is put
 * aside with a mark, which the transaction notes, and deleted after it: whatever happens in between, the next call finds out
 * whether they took effect, and runs them if not. What a recovery has left may be run twice, so that it stays in its place
 * until it is done.
 *
 * @param file path of `patch.global.sql`; what is put aside has the suffix `.applying`.
 * @returns whether there was a file.
 * @throws Error `Failed to execute queries from <file>: …`; nothing was changed then and the file is still
 *   there, unless the commit itself failed: then it stays aside. One without a mark, as an earlier release has left it, stays
 *   there until an operator has looked, and so does one beside which there is a new file.
 */
export async function applyGlobalPatch(session: SqlSession, file: string): Promise<boolean> {
  const aside = asideOf(file);
  const wasInterrupted = (await isPresent(aside)) && (await settle(session, file, aside));
  let isAside = false;
  let isRepeatable = false;
  try {
    const text = await readWithoutLossIfPresent(file, 'it');
    if (text === undefined) return wasInterrupted;
    refuseLostTables(text);
    const statements = withoutTransaction(writtenStatements(text));
    isRepeatable = statements.every(({ sql }) => OF_RECOVERY.test(sql));
    const id = randomUUID();
    await session.transaction(async () => {
      if (!isRepeatable) await noteApplied(session, id);
      for (const { sql, returnsRows } of statements) {
        await (returnsRows ? session.query(sql) : session.execute(sql));
      }
      if (isRepeatable) return;
      await writeFileAtomic(file, withMark(text, id), 0o600);
      await rename(file, aside);
      isAside = true;
      await syncDirectory(path.dirname(file));
    });
  } catch (cause) {
    const detail = errorMessage(cause);
    const hint = isAside
      ? ` (the commit failed; the next start finds out whether it took effect, by ${aside})`
      : '';
    throw new Error(`Failed to execute queries from ${file}: ${detail}${hint}`, { cause });
  }
  await removeFileDurably(isRepeatable ? file : aside);
  return true;
}

/**
 * Ends a commit that was interrupted: what it did not do is to be run again.
 *
 * @returns whether the statements have taken effect
 */
async function settle(session: SqlSession, file: string, aside: string): Promise<boolean> {
  const id = markOf((await readIfPresent(aside)) ?? '');
  if (id === undefined || (await isPresent(file))) {
    throw new Error(
      `Failed to execute queries from ${aside}: an earlier start was interrupted while it committed them; look whether they took effect, then delete it, or rename it to ${path.basename(file)}`,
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

/**
 * Leaves out a transaction around all statements, as dumps have it, since the patch is one already.
 *
 * @throws Error for any other use of transactions
 */
function withoutTransaction(statements: readonly SqlStatement[]): readonly SqlStatement[] {
  const controls = statements.filter(isTransactionControl);
  if (controls.length === 0) return statements;
  const [begin, end] = controls;
  const before = begin === undefined ? [] : statements.slice(0, statements.indexOf(begin));
  const isAround =
    controls.length === 2 &&
    begin?.opening[0] === 'BEGIN' &&
    before.every(({ opening }) => opening[0] === 'PRAGMA') &&
    end === statements.at(-1) &&
    end?.opening[0] !== 'ROLLBACK';
  if (isAround) return statements.filter((statement) => !isTransactionControl(statement));
  throw new Error(
    'all of it runs in one transaction, so leave out BEGIN, COMMIT and ROLLBACK; what must not take effect together belongs in patches of its own',
  );
}

function isTransactionControl({ opening: [verb = '', next] }: SqlStatement): boolean {
  return ['BEGIN', 'COMMIT', 'END'].includes(verb) || (verb === 'ROLLBACK' && next !== 'TO');
}
