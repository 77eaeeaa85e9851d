/** Assertions that a dependency still has a private API that the code in `compat` relies on. */
import { MicroclusterError } from '../errors/microcluster-error.js';

/**
 * Asserts that a private API is present and behaves as expected. Call it at startup, so that an incompatible
 * version fails before the member serves a request.
 *
 * @param dependency the name of the package, or `Node.js`
 * @param api the API, named so that a maintainer can search the dependency's source for it
 * @throws MicroclusterError `INCOMPATIBLE_DEPENDENCY` if `isCompatible` is false
 *
 * @example
 * requireApi(Array.isArray(config.getGlobalFilters()), '@nestjs/core', 'ApplicationConfig.getGlobalFilters()');
 */
export function requireApi(
  isCompatible: boolean,
  dependency: string,
  api: string,
): asserts isCompatible {
  if (!isCompatible) throw new MicroclusterError('INCOMPATIBLE_DEPENDENCY', { dependency, api });
}

/**
 * Asserts that `target` has each of `methods`, as its own or through its prototype.
 *
 * @param owner the name of `target` in the error message. It is explicit because bundlers rename classes.
 * @throws MicroclusterError `INCOMPATIBLE_DEPENDENCY` for the first method that is missing
 */
export function requireMethods(
  target: object,
  methods: readonly string[],
  dependency: string,
  owner: string,
): void {
  for (const method of methods) {
    const isPresent = typeof Reflect.get(target, method) === 'function';
    requireApi(isPresent, dependency, `${owner}.${method}()`);
  }
}
