/** A workaround for a fault of module resolution in Node.js 20 and 22 (nodejs/node#51142). */
import { statSync } from 'node:fs';

/**
 * Makes the next `require()` resolve symlinks, such as those of pnpm.
 *
 * Node.js keeps the result of the last `stat` in a buffer that the whole process shares. While that result is a socket
 * or a pipe, for example after `rm()` has removed one, it loads a package from the path of its symlink. The package then
 * cannot find its own dependencies.
 */
export function resetStatBuffer(): void {
  statSync('/');
}
