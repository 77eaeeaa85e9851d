/** Decides which triggers fire while copied rows are matched with the cluster's members. */
import { flatten, is, isName, nameOf, parseSql } from '@microcluster/dqlite/internal';
import { mentions } from '../sql/sql-comparison.js';
import type { TableRegistry } from '../tables/table-registry.js';
import type { SchemaObject } from '../copy/contents.js';
import { isVirtualTable } from '../copy/virtual-tables.js';

export interface SelectedTriggers {
  /** They maintain derived data, such as a counter. They delete no ordinary rows, which the report would omit. */
  readonly forOrphans: SchemaObject[];
  /** They maintain a search index. No other data changes, because a replaced key means the same as before. */
  readonly forKeys: SchemaObject[];
}

export function selectTriggers(
  triggers: readonly SchemaObject[],
  schema: readonly SchemaObject[],
  registry: TableRegistry,
): SelectedTriggers {
  const indexes = schema.filter(isVirtualTable);
  const selected: SelectedTriggers = { forOrphans: [], forKeys: [] };
  for (const trigger of triggers) {
    const words = flatten(parseSql(trigger.sql)).filter(isName);
    const canReject = words.some((word) => is(word, 'RAISE'));
    // A table such as the change log expects this cluster's keys, but the trigger would pass it the source's.
    const usesOtherOwner = words.some((word) => !registry.isApplicationTable(nameOf(word)));
    if (canReject || usesOtherOwner) continue;
    const updatesIndex = indexes.some(({ name }) => mentions(words, name));
    const deletes = words.some((word, at) => is(word, 'DELETE') && is(words[at + 1], 'FROM'));
    if (updatesIndex || !deletes) selected.forOrphans.push(trigger);
    if (updatesIndex) selected.forKeys.push(trigger);
  }
  return selected;
}
