/** What identifies a migration across releases, apart from its position in the list. */
import { createHash } from 'node:crypto';
import type { MigrationInterface } from 'typeorm';
import { z } from 'zod';
import { ConfigurationError } from '../errors/expected-failure.js';
import { withoutMark } from './migration-marks.js';
import type { ExternalUpdate } from './schema-update.js';

export const identitySchema = z.object({
  name: z.string(),
  /** Never changes: the timestamp of a class, or the name from `namedMigration()`. */
  id: z.string().optional(),
  /** The checksum of the source text, without a bundler's suffixes. */
  code: z.string().optional(),
  /** The same with the suffixes. Only release 0.6 records it, because that release takes any match for a move. */
  checksum: z.string().optional(),
});
export type MigrationIdentity = z.output<typeof identitySchema>;

const stableNames = new WeakMap<ExternalUpdate, string>();

/**
 * Gives a migration a name that survives refactoring and bundling, and returns the migration. The cluster records the
 * name, and rejects a release that has a migration of another name in its place. Never change a released name.
 *
 * @example
 * const createTags = namedMigration('create-tags', async (sql) => {
 *   await sql.execute('CREATE TABLE tags (name TEXT)');
 * });
 */
export function namedMigration<T extends ExternalUpdate>(name: string, migration: T): T {
  if (typeof name !== 'string' || name === '' || typeof migration !== 'function') {
    throw new ConfigurationError(
      "namedMigration() needs a name and a migration, as in namedMigration('create-tags', async (sql) => {})",
    );
  }
  const original = withoutMark(migration);
  if ((stableNames.get(original) ?? name) !== name) {
    throw new ConfigurationError(
      `The migration "${migration.name}" cannot also be named "${name}". To run it twice, call it from a new function`,
    );
  }
  stableNames.set(original, name);
  return Object.defineProperty(migration, 'name', { value: name });
}

/** The name of a migration function, or TypeORM's name of a migration class. It may be empty. */
export function migrationName(migration: ExternalUpdate): string {
  const hasOwnName = isMigrationClass(migration) && !stableNames.has(withoutMark(migration));
  return (hasOwnName ? new migration().name : undefined) ?? migration.name;
}

/** A TypeORM migration's name ends with a timestamp, which survives renaming. */
export function timestampOf(name: string): string | undefined {
  return /\d{13}$/.exec(name)?.[0];
}

/** A bundler appends a suffix such as `$1` to a name that several modules declare, and renumbers it in each build. */
export function withoutSuffixes(text: string): string {
  return text.replaceAll(/(?<=\w)\$\d+\b/g, '');
}

export function identityOf(marked: ExternalUpdate): MigrationIdentity {
  const migration = withoutMark(marked);
  const stableName = stableNames.get(migration);
  const name = stableName ?? withoutSuffixes(migrationName(migration));
  const id =
    (isMigrationClass(migration) || stableName ? timestampOf(name) : undefined) ?? stableName;
  const code = checksumOf(withoutSuffixes(sourceOf(migration)));
  return { name, ...(id && { id }), ...(code && { code }) };
}

/** The code that runs, without the function's name. */
export function sourceOf(marked: ExternalUpdate): string {
  const migration = withoutMark(marked);
  const source = String(isMigrationClass(migration) ? migration.prototype.up : migration);
  return source.replace(/^(?:async\b)?\s*(?:function\b)?[\s\w$]*(?=\()/, '');
}

/** Ignores comments, white space, punctuation and quotes. Undefined if nothing else is left. */
export function checksumOf(text: string): string | undefined {
  const code = text.replaceAll(/\/\*[^]*?\*\/|\s\/\/.*|=>|\[native code]|[\s'"`\\;,(){}]/g, '');
  return code === '' ? undefined : createHash('sha256').update(code).digest('hex').slice(0, 16);
}

export function isMigrationClass(update: ExternalUpdate): update is new () => MigrationInterface {
  const prototype: unknown = update.prototype;
  return typeof prototype === 'object' && prototype !== null && 'up' in prototype;
}
