/** The static properties with which a migration states what its SQL does not show (docs/develop/add-a-migration.md). */
import { z } from 'zod';
import { ConfigurationError } from '../errors/expected-failure.js';
import type { ExternalUpdate } from './schema-update.js';

export interface MigrationDeclarations {
  /** The foreign keys and unique constraints that an `expand` may change, such as `unique notes(title)`. */
  readonly acceptedConstraints: readonly string[];
  /** The tables, columns, indexes and triggers whose drop, up to this migration, needs no report. */
  readonly acceptedDrops: readonly string[];
  /** The formats of columns, such as `text`, or their changes, such as `text -> simple-json`, by table and column. */
  readonly columnFormats: Readonly<Record<string, Readonly<Record<string, string>>>>;
}

const names = z.array(z.string()).default([]);
const PROPERTIES = {
  acceptedConstraints: { schema: names, example: "['unique notes(title)']" },
  acceptedDrops: { schema: names, example: "['notes.title']" },
  columnFormats: {
    schema: z.record(z.string(), z.record(z.string(), z.string())).default({}),
    example: "{ notes: { tags: 'simple-json' } }",
  },
};

/** @throws ConfigurationError if the property has another form */
export function declarationOf<Key extends keyof MigrationDeclarations>(
  migration: ExternalUpdate,
  key: Key,
): MigrationDeclarations[Key] {
  const { schema, example } = PROPERTIES[key];
  const { data } = schema.safeParse(Reflect.get(migration, key));
  if (data !== undefined) return data as MigrationDeclarations[Key];
  throw new ConfigurationError(`its property ${key} is invalid. Write it as in ${example}`);
}
