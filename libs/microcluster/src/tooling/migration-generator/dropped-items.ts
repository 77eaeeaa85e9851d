/** Reports the drops in a list of migrations that are probably mistakes. */
import type { EntityMetadata } from 'typeorm';
import { ConfigurationError } from '../../errors/expected-failure.js';
import {
  describeItem,
  type SchemaItem,
} from '../../database/migrations/data-checks/schema-item.js';
import { isAcceptedBy, pathOf, type Drop, type SchemaHistory } from './schema-history.js';
import { clauseOf, named, type SchemaModel } from './schema-model.js';

export interface DropReview {
  /** What fails a check, and stops the generator. */
  readonly problems: readonly string[];
  readonly warnings: readonly string[];
  /** The `acceptedDrops` of the new migration. */
  readonly accepted: readonly string[];
}

/** @param flags the values of `--accept-drop` */
export function reviewDrops(
  history: SchemaHistory,
  entities: readonly EntityMetadata[],
  stored: SchemaModel,
  flags: readonly string[],
): DropReview {
  const missing = entities.flatMap((entity) => missingItems(entity, stored));
  const drops = history.suspectDrops(missing);
  const unknown = flags.find((flag) => !drops.some((drop) => isAcceptedBy([flag], drop)));
  if (unknown !== undefined) {
    throw new ConfigurationError(
      `--accept-drop ${unknown} matches no reported drop. Run the command without it to see the drops.`,
    );
  }
  const open = drops.filter((drop) => !isAcceptedBy(flags, drop));
  // An index is created from the rows, so nothing is lost if it exists in the end.
  const isHarmless = ({ item, addedBy }: Drop): boolean =>
    item.type === 'index' && (addedBy ?? named(missing, item.name)) !== undefined;
  const blocking = open.filter((drop) => !isHarmless(drop));
  const settled = drops.filter((drop) => !blocking.includes(drop));
  return {
    problems: blocking.map(advise),
    warnings: settled.map(describe),
    accepted: [...new Set(settled.map(pathOf))],
  };
}

/** Also covers an entity with `synchronize: false`. */
function missingItems(entity: EntityMetadata, stored: SchemaModel): SchemaItem[] {
  const { tableName: table, columns, indices, tableType } = entity;
  const found = named(stored.tables, table);
  if (tableType === 'view') return [];
  if (found === undefined) return [{ type: 'table', table, name: table }];
  const isStored = (name: string): boolean =>
    named(found.columns, name) !== undefined && !clauseOf(found, name, 'expression');
  return [
    ...columns
      .filter((it) => !it.isVirtualProperty && !it.asExpression && !isStored(it.databaseName))
      .map(({ databaseName: name }) => ({ type: 'column' as const, table, name })),
    ...indices
      .filter(({ name, synchronize }) => synchronize && !named(stored.objects, name))
      .map(({ name }) => ({ type: 'index' as const, table, name })),
  ];
}

function describe({ item, migration, isImplicit, addedBy }: Drop): string {
  const hasData = item.type === 'table' || item.type === 'column';
  const drop = `Migration ${migration} drops ${describeItem(item)}${isImplicit ? ' in a rebuild' : ''}`;
  if (addedBy !== undefined) {
    const actor = addedBy === migration ? '' : `migration ${addedBy} `;
    return `${drop}, and ${actor}adds it again${hasData ? ' without its data' : ''}.`;
  }
  if (isImplicit) return `${drop}.`;
  return `${drop}, which an entity needs.${hasData ? ' Adding it again does not restore its data.' : ' The next generated migration creates it again.'}`;
}

function advise(drop: Drop): string {
  return (
    `${describe(drop)}\n` +
    '  To prevent the loss, remove the drop from that migration, or delete that migration and the later ones and generate them again. ' +
    'If a cluster has applied the migration, keep it in the list without the drop, and append a migration that adds the item where it is missing. In both cases, first roll back the members that run the release with the drop.\n' +
    `  To accept the loss, generate a migration with --accept-drop ${pathOf(drop)}.`
  );
}
