/** Rejects an outdated Node.js. Package managers only warn about a violated `engines` range. */
import { DqliteError } from '../../errors/dqlite-error.js';

/** Earlier releases stop following symlinks, such as pnpm's, after the stat of a socket (nodejs/node#51142). */
const MINIMUM = { major: 26, minor: 8 };

/** @throws DqliteError `INCOMPATIBLE_DEPENDENCY` if Node.js is too old */
export function checkNodeVersion(version: string = process.versions.node): void {
  const [major = 0, minor = 0] = version.split('.').map(Number);
  if (major > MINIMUM.major || (major === MINIMUM.major && minor >= MINIMUM.minor)) return;
  const api = `Node.js ${MINIMUM.major}.${MINIMUM.minor}`;
  const error = new DqliteError('INCOMPATIBLE_DEPENDENCY', { dependency: 'Node.js', version, api });
  // Replace the catalog's advice, which is to downgrade. The stack repeats the message, and Node.js prints the stack.
  error.message = `Node.js ${version} is too old. Install ${api} or later, for example from https://nodejs.org/en/download`;
  Error.captureStackTrace(error);
  throw error;
}
