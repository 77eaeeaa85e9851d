/** The changes of foreign keys and unique constraints. They affect only some writes, so the author can accept them. */
import { foldName } from '../../sql/sql-literals.js';

export interface ConstraintChange {
  /** A clause, such as `adds the unique constraint "notes" ("title")`. */
  readonly change: string;
  /** The entry of `acceptedConstraints` that accepts it, such as `unique notes(title)`. */
  readonly constraint: string;
  /** A clause for each kind of write that behaves differently. */
  readonly effects: readonly string[];
}

/** A clause that names the object, such as `drops the column "notes"."text"`, or a change that can be accepted. */
export type BreakingChange = string | ConstraintChange;

export function foreignKeyId(table: string, columns: readonly string[]): string {
  return `foreign key ${table}(${columns.join(', ')})`;
}

export function describeChange(change: BreakingChange): string {
  return typeof change === 'string' ? change : change.change;
}

export function isConstraintChange(change: BreakingChange): change is ConstraintChange {
  return typeof change !== 'string';
}

export function isAccepted(change: BreakingChange, accepted: readonly string[]): boolean {
  const key = (text: string): string => foldName(text).replaceAll(/[\s"]/g, '');
  return isConstraintChange(change) && accepted.map(key).includes(key(change.constraint));
}

/** Completes "The migration is marked with expand(), but". */
export function describeFalseClaim(changes: readonly BreakingChange[]): string {
  const constraints = new Set(changes.filter(isConstraintChange).map((it) => it.constraint));
  const acceptance = changes.every(isConstraintChange)
    ? `. If the previous release's writes may fail, add this to the migration's class: ` +
      `static readonly acceptedConstraints = ${JSON.stringify([...constraints])}`
    : '';
  return (
    `it ${changes.map(describeChange).join(', and ')}. Move that change to a contract() migration, or remove the ` +
    `mark${acceptance}`
  );
}
