/** The list of API features that all members of a cluster must agree on (protocol.md, "Extensions"). */

/** The framework's own features; they come first in every registry, in this order. */
export const INTERNAL_EXTENSIONS: readonly string[] = Object.freeze([
  'internal:runtime_extension_v1',
  'internal:rename_core_endpoints',
]);

const EXTERNAL_NAME = /^[a-z0-9]+(_[a-z0-9]+)*$/;

/** A list of extensions is invalid. */
export class ExtensionsError extends Error {
  override readonly name = 'ExtensionsError';
  /** The HTTP status of the response if the list came from a request. */
  readonly status = 400;
}

/**
 * Builds a daemon's registry: the internal extensions followed by the application's.
 *
 * @param external names in the order in which the application introduced them.
 * @throws ExtensionsError for an empty, malformed or repeated name.
 */
export function buildExtensions(external: readonly string[]): readonly string[] {
  const registered = new Set(INTERNAL_EXTENSIONS);
  for (const name of external) {
    if (name === '') throw new ExtensionsError('Extension cannot be empty');
    if (!EXTERNAL_NAME.test(name)) {
      throw new ExtensionsError(
        `Extension "${name}" is not valid: use lower-case letters and digits, in groups separated by single underscores`,
      );
    }
    if (registered.has(name)) throw new ExtensionsError(`Extension "${name}" already registered`);
    registered.add(name);
  }
  return Object.freeze([...registered]);
}

/** Whether two registries have the same names in the same order. */
export function extensionsEqual(source: readonly string[], target: readonly string[]): boolean {
  return source.length === target.length && source.every((name, index) => name === target[index]);
}

/**
 * Describes how a joining member's extensions (`target`) differ from this member's. Returns `undefined` if they are
 * equal.
 */
export function describeExtensionsMismatch(
  source: readonly string[],
  target: readonly string[],
): string | undefined {
  if (extensionsEqual(source, target)) return undefined;
  if (source.length !== target.length) {
    return `The source (${goList(source)}) and target (${goList(target)}) registries have different number of extensions`;
  }
  return 'The source and target registries have different extensions';
}

/** Outcome of comparing a member's stored extensions with the local ones at start (protocol.md, "Schema versions"). */
export type ExtensionsComparison = 'equal' | 'member-behind' | 'own-behind';

/** Compares another member's stored list with this member's. `undefined` means that the member stored no list. */
export function compareExtensions(
  own: readonly string[],
  member: readonly string[] | undefined,
): ExtensionsComparison {
  if (member === undefined || member.length < own.length) return 'member-behind';
  return extensionsEqual(own, member) ? 'equal' : 'own-behind';
}

function goList(names: readonly string[]): string {
  return `[${names.join(' ')}]`;
}
