/** What a list of migrations has done that its final schema does not show: its drops, and the formats of its columns. */
import type { MigrationDeclarations } from '../../settings/migration-declarations.js';
import {
  itemKey,
  tableOf,
  type MigrationEffect,
  type SchemaItem,
} from '../migration-checks/schema-item.js';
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
    const addedKeys = new Set(added.map(itemKey));
    this.drops = [...this.drops, ...dropped]
      .flatMap((drop) => {
        if (drop.item.type === 'table') return [drop];
        const table = successors.get(itemKey(tableOf(drop.item)));
        // The drop of a table covers its parts.
        return table === undefined ? [] : [{ ...drop, item: { ...drop.item, table: table.name } }];
      })
      .map((drop) => (addedKeys.has(itemKey(drop.item)) ? { addedBy: migration, ...drop } : drop))
      .filter((drop) => !isAcceptedBy(declared.acceptedDrops ?? [], drop));
    this.recordFormats(effect, declared.columnFormats ?? {});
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
    { before, successors }: MigrationEffect,
    stated: MigrationDeclarations['columnFormats'],
  ): void {
    const formats = new Map<string, string>();
    for (const item of before) {
      const [format, next] = [this.formats.get(itemKey(item)), successors.get(itemKey(item))];
      if (format !== undefined && next && isSameName(item.sqlType, next.sqlType)) {
        formats.set(itemKey(next), format);
      }
    }
    for (const [table, columns] of Object.entries(stated)) {
      for (const [name, format] of Object.entries(columns)) {
        formats.set(itemKey({ type: 'column', table, name }), format);
      }
    }
    this.formats = formats;
  }
}

/** How `--accept-drop` and `acceptedDrops` name it. */
export function pathOf({ item }: Drop): string {
  return item.type === 'column' ? `${item.table}.${item.name}` : item.name;
}

export function isAcceptedBy(paths: readonly string[], drop: Drop): boolean {
  return paths.some((path) => isSameName(path, pathOf(drop)));
}
