/** The location of Node's compile cache. */
import { userInfo } from 'node:os';
import path from 'node:path';

/**
 * A directory of the account that runs this process. Node's default is in the shared temporary directory, where the
 * first user to create it could plant code that root then runs. `HOME` is not used, because after `sudo` it may belong
 * to another account.
 *
 * @returns `undefined` if the account has no passwd entry, as in some containers
 */
export function compiledCodeDirectory(): string | undefined {
  try {
    return path.join(userInfo().homedir, '.cache', 'node-compile-cache');
  } catch {
    return undefined;
  }
}
