/** Patches the testing module and the application. Nest constructs both itself, so they cannot be subclassed. */
import { requireApi } from '@microcluster/nest/testing-seam';

/**
 * Replaces a method on one object.
 *
 * @param owner the class of `target`, for the error message
 * @returns the original method, unbound
 * @throws MicroclusterError `INCOMPATIBLE_DEPENDENCY` if the method is missing or cannot be replaced
 */
export function replaceMethod<Target extends object, Name extends keyof Target & string>(
  target: Target,
  owner: string,
  name: Name,
  replacement: (...args: never[]) => unknown,
): Target[Name] {
  const original = target[name];
  const isReplaced =
    typeof original === 'function' &&
    Reflect.defineProperty(target, name, { configurable: true, value: replacement });
  requireApi(isReplaced, '@nestjs/testing', `${owner}.${name}()`);
  return original;
}
