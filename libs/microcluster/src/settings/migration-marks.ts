/** `expand()` and `contract()`, which declare that a change needs no outage (docs/develop/add-a-migration.md). */
import { ConfigurationError } from '../errors/expected-failure.js';
import type { ExternalUpdate } from './schema-update.js';

export type MigrationKind = 'expand' | 'contract' | 'unmarked';

/** No valid extension name contains a colon. */
const EXTENSION_MARK = 'expand:';

const marks = new WeakMap<
  ExternalUpdate,
  { readonly kind: MigrationKind; readonly original: ExternalUpdate }
>();
/** A feature may be declared twice, and its migrations must then be equal. */
const cache = { expand: new WeakMap(), contract: new WeakMap() };

/**
 * Declares that the previous release works on the result of a migration. The first upgraded member applies it while
 * the others keep serving, and any member can be rolled back afterwards.
 *
 * @example
 * MicroclusterModule.forRoot({ version: '1.1.0', migrations: [CreateNotes, expand(AddDueDate)] });
 */
export function expand<T extends ExternalUpdate>(migration: T): T;
/**
 * Declares that this release works beside members that lack an API extension. Pass the result to `apiExtensions`, and
 * call `ClusterState.allMembersHaveExtension()` before you rely on the extension.
 */
export function expand(apiExtension: string): string;
export function expand(subject: ExternalUpdate | string): ExternalUpdate | string {
  if (typeof subject !== 'string') return mark('expand', subject);
  return EXTENSION_MARK + extensionName(subject);
}

/**
 * Declares that this release works with and without a migration. The leader applies it once every member serves with
 * this release. The previous release cannot start afterwards.
 *
 * @example
 * MicroclusterModule.forRoot({ version: '1.2.0', migrations: [CreateNotes, contract(DropLegacyFlag)] });
 */
export function contract<T extends ExternalUpdate>(migration: T): T {
  return mark('contract', migration);
}

export function kindOf(migration: ExternalUpdate): MigrationKind {
  return marks.get(migration)?.kind ?? 'unmarked';
}

export function withoutMark(migration: ExternalUpdate): ExternalUpdate {
  return marks.get(migration)?.original ?? migration;
}

/** The name in an entry of `apiExtensions`, which may be marked. */
export function extensionName(entry: string): string {
  return entry.startsWith(EXTENSION_MARK) ? entry.slice(EXTENSION_MARK.length) : entry;
}

/** The names of the marked entries of `apiExtensions`. */
export function markedExtensions(entries: readonly string[]): string[] {
  return entries.filter((entry) => entry.startsWith(EXTENSION_MARK)).map(extensionName);
}

/** A proxy keeps the migration's name and prototype, and leaves the migration unmarked in other lists. */
function mark<T extends ExternalUpdate>(kind: 'expand' | 'contract', migration: T): T {
  if (typeof migration !== 'function') {
    throw new ConfigurationError(
      `${kind}() needs a migration class or function, but got a value of type ${typeof migration}. Pass the migration itself, without calling it`,
    );
  }
  if (kindOf(migration) === kind) return migration;
  if (marks.has(migration)) {
    throw new ConfigurationError(
      `The migration "${migration.name}" is marked with both expand() and contract(). Split it into two migrations`,
    );
  }
  const marked: T = cache[kind].get(migration) ?? new Proxy(migration, {});
  cache[kind].set(migration, marked);
  marks.set(marked, { kind, original: migration });
  return marked;
}
