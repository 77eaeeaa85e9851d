/**
 * Exits with advice on an old Node. Debian 12 and Ubuntu 24.04 install Node 18.
 *
 * Every script imports this module first, so that it runs before any module that uses a newer API.
 */
const [major, minor] = process.versions.node.split('.').map(Number);

if (major < 20 || (major === 20 && minor < 19)) {
  console.error(
    `Error: Node ${process.versions.node} is too old. Install Node 20.19, 22, 24 or 26, for example from https://nodejs.org/en/download`,
  );
  process.exit(1);
}
