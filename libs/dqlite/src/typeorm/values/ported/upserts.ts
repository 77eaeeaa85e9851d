/** The conflict clause that makes an upsert behave as on PostgreSQL or MySQL. */
import type { EntityMetadata } from 'typeorm';
import { DqliteError } from '../../../errors/index.js';
import { NOW } from '../column-types.js';
import { isSetOnUpdate } from '../defaults.js';
import { quoteAlways } from '../../../sql/sql-names.js';
import { primaryKeyName } from './violations.js';
import { changedDates, isChanged, otherColumns, type Upsert } from '../../writes/upserts.js';

/** Any unique key conflicts, and TypeORM ignores all options. */
export function mysqlConflictClause({ overwrite = [] }: Upsert, entity?: EntityMetadata): string {
  if (overwrite.length === 0) return 'ON CONFLICT DO NOTHING';
  const dates = changedDates(overwrite, entity, (it) => it.isUpdateDate || isSetOnUpdate(it));
  return `ON CONFLICT DO UPDATE SET ${[...overwrite.map(assignment), ...dates].join(', ')}`;
}

/** @param condition the SQL of `overwriteCondition`, or an empty string */
export function postgresConflictClause(
  upsert: Upsert,
  entity: EntityMetadata | undefined,
  condition: string,
): string {
  const { overwrite = [], indexPredicate, skipUpdateIfNoValuesChanged } = upsert;
  const target = conflictColumns(upsert, entity).map(quoteAlways).join(', ');
  const predicate = indexPredicate ? ` WHERE (${indexPredicate})` : '';
  const onConflict = target ? `ON CONFLICT (${target})${predicate}` : 'ON CONFLICT';
  if (overwrite.length === 0) return `${onConflict} DO NOTHING`;
  const dates = otherColumns(entity, overwrite)
    .filter(({ isUpdateDate }) => isUpdateDate)
    .map(({ databaseName }) => `${quoteAlways(databaseName)} = ${NOW}`);
  const where = [condition, skipUpdateIfNoValuesChanged && `(${isChanged(overwrite)})`]
    .filter(Boolean)
    .join(' AND ');
  const assignments = [...overwrite.map(assignment), ...dates].join(', ');
  return `${onConflict} DO UPDATE SET ${assignments}${where && ` WHERE ${where}`}`;
}

/**
 * The columns of the conflict target. SQLite has no `ON CONSTRAINT`.
 *
 * @throws DqliteError `MISUSE` for a constraint that the entity does not declare
 */
export function conflictColumns(
  { conflict = [] }: Upsert,
  entity: EntityMetadata | undefined,
): readonly string[] {
  if (typeof conflict !== 'string') return conflict;
  const columns =
    entity && conflict === primaryKeyName(entity)
      ? entity.primaryColumns
      : entity?.uniques.find(({ name }) => name === conflict)?.columns;
  if (columns !== undefined) return columns.map(({ databaseName }) => databaseName);
  throw new DqliteError('MISUSE', {
    what: `orUpdate() on the constraint '${conflict}'`,
    reason: 'the entity declares no unique constraint of that name; pass an array of its columns',
  });
}

function assignment(name: string): string {
  return `${quoteAlways(name)} = EXCLUDED.${quoteAlways(name)}`;
}
