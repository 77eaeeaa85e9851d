/**
 * Exits with advice on an old Node. Debian 12 and Ubuntu 24.04 install Node 18.
 *
 * Every script imports this module first, so that it runs before any module that uses a newer API.
 */
import { isNodeSupported } from './node-version.mjs';

if (!isNodeSupported) {
  console.error(
    `Error: Node ${process.versions.node} is too old. Install Node 26.8 or later, for example from https://nodejs.org/en/download`,
  );
  process.exit(1);
}
