/**
 * Exits with advice on an old Node. Debian 12 and Ubuntu 24.04 install Node 18.
 *
 * Every script imports this module first, so that it runs before any module that uses a newer API.
 */
if (Number.parseInt(process.versions.node, 10) < 26) {
  console.error(
    `Error: Node ${process.versions.node} is too old. Install Node 26, for example from https://nodejs.org/en/download`,
  );
  process.exit(1);
}
