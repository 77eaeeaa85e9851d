/** What a list of migrations has done that its final schema does not show: its drops, and the formats of its columns. */
import type { MigrationDeclarations } from '../../settings/migration-declarations.js';
import {
  describeItem,
  itemKey,
  tableOf,
  type MigrationEffect,
  type SchemaItem,
} from '../../database/migrations/data-checks/schema-item.js';
import type { FormatChange } from '../../database/migrations/data-checks/verify-values.js';
import { isSameName } from './schema-model.js';

export interface Drop {
  /** With the current name of its table. */
  readonly item: SchemaItem;
  /** Such as `2 (RemoveMemo1798444872766)`. */
  readonly migration: string;
  /** Whether a table rebuild has left out an index or a trigger that no statement names. */
  readonly isImplicit: boolean;
  /** The migration that has added it again. */
  readonly addedBy?: string;
}

export class SchemaHistory {
  /** Describes each change of a format that starts from another format than the column has. */
  readonly conflicts: string[] = [];
  private drops: Drop[] = [];
  private formats = new Map<string, string>();

  record(
    migration: string,
    effect: MigrationEffect,
    declared: Partial<MigrationDeclarations> = {},
  ): void {
    const { successors, before, added, droppedWithTable } = effect;
    const dropped: Drop[] = before
      .filter((item) => !successors.has(itemKey(item)))
      .map((item) => ({ item, migration, isImplicit: droppedWithTable.has(itemKey(item)) }));
    const tables = new Set(before.map(itemKey));
    const addedKeys = new Set(added.map(itemKey));
    this.drops = [...this.drops, ...dropped]
      .flatMap((drop) => {
        // The trigger of a view has no table.
        if (drop.item.type === 'table' || !tables.has(itemKey(tableOf(drop.item)))) return [drop];
        const table = successors.get(itemKey(tableOf(drop.item)));
        // The drop of a table covers its parts.
        return table === undefined ? [] : [{ ...drop, item: { ...drop.item, table: table.name } }];
      })
      .map((drop) => (addedKeys.has(itemKey(drop.item)) ? { addedBy: migration, ...drop } : drop))
      .filter((drop) => !isAcceptedBy(declared.acceptedDrops ?? [], drop));
    this.recordFormats(migration, effect, declared.columnFormats ?? {});
  }

  /** The format that a migration has stated since the column got its type. */
  formatOf(table: string, name: string): string | undefined {
    return this.formats.get(itemKey({ type: 'column', table, name }));
  }

  /**
   * The drops that are probably mistakes, and that no migration accepts.
   *
   * @param missing the items that the entities need, and that the migrations do not leave
   */
  suspectDrops(missing: readonly SchemaItem[]): Drop[] {
    const keys = new Set(missing.map(itemKey));
    return this.drops.filter(
      ({ item, isImplicit, addedBy }) =>
        isImplicit || addedBy !== undefined || keys.has(itemKey(item)),
    );
  }

  private recordFormats(
    migration: string,
    { before, successors }: MigrationEffect,
    stated: MigrationDeclarations['columnFormats'],
  ): void {
    const [previous, formats] = [new Map<string, string>(), new Map<string, string>()];
    for (const item of before) {
      const [format, next] = [this.formats.get(itemKey(item)), successors.get(itemKey(item))];
      if (format === undefined || next === undefined) continue;
      previous.set(itemKey(next), format);
      if (isSameName(item.sqlType, next.sqlType)) formats.set(itemKey(next), format);
    }
    for (const { table, column, from, to } of statedFormats(stated)) {
      const item = { type: 'column', table, name: column } as const;
      // Another branch may have changed the format since this migration has listed it.
      if (from === to && formats.has(itemKey(item))) continue;
      formats.set(itemKey(item), to);
      const actual = previous.get(itemKey(item)) ?? from;
      if (from === to || actual === from || actual === to) continue;
      this.conflicts.push(
        `Migration ${migration} changes ${describeItem(item)} from ${from} to ${to}, but an earlier migration has ` +
          `changed it to ${actual}. After a merge, delete the migration and generate it again.`,
      );
    }
    this.formats = formats;
  }
}

/** An entry such as `text -> simple-json` states a change. For any other, `from` and `to` are equal. */
export function statedFormats(stated: MigrationDeclarations['columnFormats']): FormatChange[] {
  return Object.entries(stated).flatMap(([table, columns]) =>
    Object.entries(columns).map(([column, entry]) => {
      const [from = '', to = from] = entry.split('->').map((it) => it.trim());
      return { table, column, from, to };
    }),
  );
}

/** How `--accept-drop` and `acceptedDrops` name it. */
export function pathOf({ item }: Drop): string {
  return item.type === 'column' ? `${item.table}.${item.name}` : item.name;
}

export function isAcceptedBy(paths: readonly string[], drop: Drop): boolean {
  return paths.some((path) => isSameName(path, pathOf(drop)));
}
