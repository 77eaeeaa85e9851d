/** Decides between an `expand` with a `contract`, and one unmarked migration. It does no I/O. */
import type { MigrationDeclarations } from '../../settings/migration-declarations.js';
import type { MigrationKind } from '../../settings/migration-marks.js';
import {
  describeChange,
  isAccepted,
  isConstraintChange,
  type BreakingChange,
} from '../../database/migrations/expand-check/constraint-changes.js';
import type { FormatChange } from '../../database/migrations/data-checks/verify-values.js';
import { label } from './describe-changes.js';
import { describeFormatChange } from './format-changes.js';
import type { MigrationRun, MigrationRuns } from './migration-runs.js';
import type { Rename } from './renames.js';
import type { NewTree } from './tree-changes.js';

/** An SQL statement, or a call of one of the framework's checks. */
export type MigrationStep =
  | string
  | { readonly expectSchema: readonly string[] }
  | { readonly verifyValues: FormatChange };

export interface PlannedMigration {
  readonly kind: MigrationKind;
  readonly statements: readonly MigrationStep[];
  readonly declarations: Partial<MigrationDeclarations>;
  readonly changes: readonly string[];
  /** Why an unmarked migration needs the waiting upgrade. */
  readonly reasons: readonly string[];
  /** What `--accept-constraints` would accept. Empty unless that flag avoids the pause. */
  readonly offer: readonly string[];
}

export interface Change extends MigrationRuns {
  readonly renames: readonly Rename[];
  readonly formats: readonly FormatChange[];
  readonly trees: readonly NewTree[];
  /** Describes the foreign keys that the releases follow to different rows. */
  readonly redirections: readonly string[];
  /** The constraints that may differ from what a release expects, as `acceptedConstraints` names them. */
  readonly accepted: readonly string[] | 'all';
}

/** @returns at least one migration, and a warning for each write that an accepted constraint affects */
export function splitMigrations(change: Change): {
  readonly migrations: readonly [PlannedMigration, ...PlannedMigration[]];
  readonly warnings: readonly string[];
} {
  const { renames, formats, trees, accepted, forPrevious, forNext } = change;
  const isOpen = (it: BreakingChange): boolean =>
    accepted === 'all' ? !isConstraintChange(it) : !isAccepted(it, accepted);
  const ofData = [
    ...change.redirections,
    ...renames.map(() => 'The previous release uses the old name.'),
    ...formats.map(
      (it) => `The releases store ${label(it.table, it.column)} in different formats.`,
    ),
    ...trees.map(({ structure }) => `The previous release does not maintain ${structure}.`),
  ];
  const reasons = [
    ...ofData,
    ...forPrevious.filter(isOpen).map((it) => `It ${describeChange(it)}.`),
    ...forNext
      .filter(isOpen)
      .map((it) => `This release needs it at once: the schema without it ${describeChange(it)}.`),
  ];
  const effects = [
    ...effectsOf(forPrevious).map((it) => `In the previous release, ${it}.`),
    ...effectsOf(forNext).map((it) => `In this release until the contract is applied, ${it}.`),
  ];
  if (reasons.length === 0) return { migrations: online(change), warnings: effects };
  const isAvoidable = ofData.length === 0 && [...forPrevious, ...forNext].every(isConstraintChange);
  const migration = {
    ...unmarked(change),
    reasons: [...new Set(reasons)],
    offer: isAvoidable ? effects : [],
  };
  return { migrations: [migration], warnings: [] };
}

function effectsOf(changes: readonly BreakingChange[]): string[] {
  return [...new Set(changes.filter(isConstraintChange).flatMap(({ effects }) => effects))];
}

function online({
  expand,
  contract,
  forPrevious,
}: Change): [PlannedMigration, ...PlannedMigration[]] {
  const constraints = new Set(forPrevious.filter(isConstraintChange).map((it) => it.constraint));
  const first = {
    ...planned('expand', expand),
    declarations: { acceptedConstraints: [...constraints] },
  };
  const second = planned('contract', contract);
  if (contract.statements.length === 0) return [first];
  return expand.statements.length === 0 ? [second] : [first, second];
}

function unmarked({ whole, renames, formats, trees }: Change): PlannedMigration {
  const backfills = trees.flatMap(({ backfill }) => backfill ?? []);
  return {
    ...planned('unmarked', whole),
    statements: [
      ...renames.map((it) => it.statement),
      ...expectation(whole),
      ...formats.map((it) => ({ verifyValues: it })),
      ...whole.statements,
      ...backfills.map((it) => it.statement),
    ],
    changes: [
      ...renames.map((it) => it.description),
      ...formats.map(describeFormatChange),
      ...whole.changes,
      ...backfills.map((it) => it.description),
    ],
  };
}

function planned(kind: MigrationKind, run: MigrationRun): PlannedMigration {
  const statements = [...expectation(run), ...run.statements];
  return { kind, statements, declarations: {}, changes: run.changes, reasons: [], offer: [] };
}

function expectation({ expected }: MigrationRun): MigrationStep[] {
  return expected.length === 0 ? [] : [{ expectSchema: expected }];
}
