/** Detects edits to migrations that the development database has already applied. */
import { z } from 'zod';

export const migrationsSchema = z.array(z.object({ name: z.string(), checksum: z.string() }));

/** An application's migrations in order. The position identifies a migration, as it does in the database. */
export type Migrations = z.infer<typeof migrationsSchema>;

/** Adds the new migrations. The others keep their original checksum, so an edit is reported until it is reverted. */
export function withNewMigrations(applied: Migrations, current: Migrations): Migrations {
  return [...applied, ...current.slice(applied.length)];
}

/** Describes each migration whose code differs from the code that was applied. */
export function editedMigrations(applied: Migrations, current: Migrations): string[] {
  return current.flatMap(({ name, checksum }, index) => {
    const original = applied[index];
    if (original === undefined || original.checksum === checksum) return [];
    return [name === '' ? `Migration ${index + 1}` : `Migration ${index + 1} (${name})`];
  });
}
