/** What a statement of an operator's script means for the script's transactions and foreign keys. */
import {
  foldName,
  is,
  keyword,
  nameOf,
  parseSql,
  statementEffect,
  type StatementEffect,
  type StatementText,
} from '@microcluster/dqlite/internal';
import { errorMessage } from '../../errors/causes.js';
import { badRequest } from '../../errors/microcluster-error.js';

export type Control = 'begin' | 'commit' | 'rollback';

export interface ScriptStep {
  /** The statement, without the semicolon and without leading and trailing comments. */
  readonly sql: string;
  /** Whether the protocol reports it as a query. That includes every pragma, even one without rows (protocol.md, "SQL"). */
  readonly returnsRows: boolean;
  /** Whether it is a SELECT or VALUES, which can also be a subquery. */
  readonly isQuery: boolean;
  /** Whether it is a BEGIN that spells out DEFERRED. */
  readonly isDeferred: boolean;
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
  const effect = statementEffect(text);
  const { kind, verb, action = '', target } = effect;
  const control = controlOf(effect);
  const name = control === undefined ? target?.name : nameOf(parseSql(text.sql).at(-1));
  return {
    sql: text.sql,
    returnsRows: effect.useQuery || kind === 'pragma',
    isQuery: kind === 'read' && verb !== 'EXPLAIN',
    isDeferred: kind === 'begin' && text.tokens[1]?.text === 'DEFERRED',
    verb,
    action,
    target: foldName(name ?? ''),
    control,
    argument: verb === 'PRAGMA' ? argumentOf(text.sql) : undefined,
    line: text.line,
  };
}

const SAVEPOINT_CONTROLS = {
  open: 'savepoint',
  release: 'release',
  rollback: 'rollback to',
} as const;

function controlOf({ kind, savepoint }: StatementEffect): ScriptStep['control'] {
  if (savepoint) return SAVEPOINT_CONTROLS[savepoint.action];
  return kind === 'begin' || kind === 'commit' || kind === 'rollback' ? kind : undefined;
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
