/**
 * A workaround for a fault of module resolution in Node.js 20 and 22 (nodejs/node#51142).
 *
 * Node.js keeps the result of the last `stat` in a buffer that the whole process shares. While that result is a socket
 * or a pipe, for example after `rm()` has removed one, it loads a package from the path of its symlink. Under pnpm, the
 * package then cannot find its own dependencies. Node.js caches the failure, so a retry does not help.
 */
import { statSync } from 'node:fs';
import { promiseHooks } from 'node:v8';

/** Makes the next `require()` resolve symlinks. */
export function resetStatBuffer(): void {
  try {
    statSync('/');
  } catch {
    // The permission model can deny the call. Most installations load correctly without it.
  }
}

/**
 * Makes an `import()` resolve symlinks. On the path of a request, keep the result instead of calling this again.
 *
 * One reset is not enough, because other code runs while Node.js reads the modules. Node.js resolves each module's
 * imports in a promise continuation, so this resets the buffer before every continuation until the import has settled.
 */
export async function loadOnDemand<Module>(load: () => Promise<Module>): Promise<Module> {
  resetStatBuffer();
  const removeHook = promiseHooks.onBefore(() => resetStatBuffer());
  try {
    return await load();
  } finally {
    removeHook();
  }
}
