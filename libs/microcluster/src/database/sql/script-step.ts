/** What a statement of an operator's script means for the script's transactions and foreign keys. */
import {
  foldName,
  is,
  keyword,
  nameOf,
  parseSql,
  statementHead,
  type StatementText,
} from '@microcluster/dqlite/internal';
import { errorMessage } from '../../errors/causes.js';
import { badRequest } from '../../errors/microcluster-error.js';
import { describeStatement, type SqlStatement } from './sql-splitter.js';

export type Control = 'begin' | 'commit' | 'rollback';

export interface ScriptStep extends SqlStatement {
  /** Such as `INSERT`, also after WITH. */
  readonly verb: string;
  /** The words before {@link target}, such as `INSERT OR REPLACE INTO`. Empty if the statement cannot write. */
  readonly action: string;
  /** The table, the other object, the pragma or the savepoint that the statement names, in lowercase. */
  readonly target: string;
  readonly control: Control | 'savepoint' | 'release' | 'rollback to' | undefined;
  /** The argument of a pragma, without quotes. */
  readonly argument: string | undefined;
  /** Counted from 1. Only a script in a file has it. */
  readonly line: number | undefined;
}

export function stepOf(text: StatementText & { readonly line?: number }): ScriptStep {
  const statement = describeStatement(text);
  const { verb, action = '', target } = statementHead(text);
  const control = controlOf(statement);
  const name = control === undefined ? target?.name : nameOf(parseSql(text.sql).at(-1));
  return {
    ...statement,
    verb,
    action,
    target: foldName(name ?? ''),
    control,
    argument: verb === 'PRAGMA' ? argumentOf(text.sql) : undefined,
    line: text.line,
  };
}

function controlOf({ opening }: SqlStatement): ScriptStep['control'] {
  switch (opening[0]) {
    case 'BEGIN':
      return 'begin';
    case 'COMMIT':
    case 'END':
      return 'commit';
    case 'ROLLBACK':
      return opening[1] === 'TO' || opening[2] === 'TO' ? 'rollback to' : 'rollback';
    case 'SAVEPOINT':
      return 'savepoint';
    case 'RELEASE':
      return 'release';
    default:
      return undefined;
  }
}

function argumentOf(pragma: string): string | undefined {
  const nodes = parseSql(pragma);
  const last = nodes.at(-1);
  const equals = nodes.findIndex((node) => keyword(node) === '=');
  if (last?.kind === 'group') return last.nodes.map(nameOf).join('');
  return equals === -1
    ? undefined
    : nodes
        .slice(equals + 1)
        .map(nameOf)
        .join('');
}

/** The value of `PRAGMA foreign_keys = …`, or `undefined` for another statement. SQLite reads an unknown word as off. */
export function foreignKeysSetBy({ verb, target, argument }: ScriptStep): 'on' | 'off' | undefined {
  if (verb !== 'PRAGMA' || target !== 'foreign_keys' || argument === undefined) return undefined;
  return /^(?:on|yes|true|\+?(?:0x)?0*[1-9].*)$/i.test(argument) ? 'on' : 'off';
}

/** Whether the statement changes an application's rows or tables. */
export function changesTable({ action, target }: ScriptStep): boolean {
  const changes = /^(?:INSERT|REPLACE|UPDATE|DELETE|DROP TABLE|ALTER TABLE)/.test(action);
  return changes && !target.startsWith('sqlite_');
}

/** Whether the statement's effect depends on `PRAGMA foreign_keys`. A rename does under `legacy_alter_table`. */
export function dependsOnKeys(step: ScriptStep): boolean {
  if (step.verb !== 'ALTER') return changesTable(step);
  return parseSql(step.sql).some((node) => is(node, 'RENAME', 'REFERENCES'));
}

/** The error of a statement, in the protocol's format. @param position where the statement is in its script */
export function stepFailure({ returnsRows }: ScriptStep, cause: unknown, position: string): Error {
  const verb = returnsRows ? 'execute' : 'exec';
  return scriptFailure(`Failed to ${verb} query: ${errorMessage(cause)} (${position})`, cause);
}

/** Gives `cause` another message. */
export function scriptFailure(reason: string, cause: unknown): Error {
  // An error from SQLite itself is the client's mistake. Any other error keeps the status of its cause.
  const isMistake =
    cause instanceof Error &&
    'code' in cause &&
    (cause.code === 'SQL' || cause.code === 'BAD_REQUEST');
  return isMistake ? badRequest(reason, { cause }) : new Error(reason, { cause });
}
