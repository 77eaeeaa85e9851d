/** The names of generated migrations. */
import { join } from 'node:path';
import { ToolError } from '../tool-error.js';
import { migrationSource } from './migration-source.js';
import type { MigrationPlan, PlannedMigration } from './request-plan.js';

export interface MigrationFile extends PlannedMigration {
  readonly path: string;
  readonly className: string;
  readonly source: string;
}

/** Splits `add-due-date`, `add_due_date` or `AddDueDate` into lowercase words. */
export function parseName(name: string): string[] {
  if (!/^[A-Za-z][\w -]{0,99}$/.test(name)) {
    throw new ToolError(
      `${JSON.stringify(name)} cannot be the name of a migration. Use up to 100 ASCII letters, digits and hyphens, ` +
        'starting with a letter, as in add-due-date.',
    );
  }
  const separated = name.replaceAll(/(?<=[a-z\d])(?=[A-Z])/g, '-').toLowerCase();
  return separated.match(/[a-z\d]+/g) ?? [];
}

export function migrationFiles(
  { existing, migrations }: Pick<MigrationPlan, 'existing' | 'migrations'>,
  name: readonly string[],
  folder: string,
  now: number,
): MigrationFile[] {
  // The timestamp identifies a migration, and sorts the files, even if the clock is behind.
  const taken = existing.map((it) => Number(/\d{13}$/.exec(it.name)?.[0] ?? 0));
  const first = Math.max(now, ...taken.map((time) => time + 1));
  return migrations.map((migration, at) => {
    const words = migrations.length > 1 ? [...name, migration.kind] : name;
    const title = words.map((word) => word.charAt(0).toUpperCase() + word.slice(1)).join('');
    const className = `${title}${first + at}`;
    const path = join(folder, `${first + at}-${words.join('-')}.ts`);
    return { ...migration, path, className, source: migrationSource(className, migration) };
  });
}
