/** The system packages that the setup installs, and the message to print for each if it cannot. */

/**
 * @typedef {object} Need
 * @property {readonly string[]} packages the Debian package names
 * @property {(obstacle: string) => string} explain says how to install them manually, and what does not work until then
 */

/** @type {Readonly<Record<string, Need>>} */
export const SYSTEM_NEEDS = {
  interop: {
    packages: ['go-dqlite'],
    explain: (obstacle) =>
      `The tools of Debian's go-dqlite package are not installed (${obstacle}).\n` +
      'Tests against them are skipped. To run them: sudo apt-get install go-dqlite',
  },
  inspection: {
    packages: ['dpkg-dev', 'sqlite3', 'systemd'],
    explain: (obstacle) =>
      `dpkg-shlibdeps, sqlite3 or systemd-analyze is not installed (${obstacle}).\n` +
      'Tests that check our files with them are skipped. To run them: sudo apt-get install dpkg-dev sqlite3 systemd',
  },
  namespaces: {
    packages: ['iproute2', 'nftables'],
    explain: (obstacle) =>
      `ip and nft, which manage network namespaces, are not installed (${obstacle}).\n` +
      'Network faults are injected by proxies on the loopback interface instead. To use namespaces:\n' +
      '  sudo apt-get install iproute2 nftables',
  },
  clockCompiler: {
    packages: ['gcc', 'libc6-dev'],
    explain: (obstacle) =>
      `A C compiler is not installed (${obstacle}).\n` +
      'The clock faults are skipped. To inject them: sudo apt-get install gcc libc6-dev',
  },
  engineCompiler: {
    packages: ['gcc', 'libc6-dev', 'make', 'xz-utils'],
    explain: (obstacle) => `A C compiler, make and xz are not installed (${obstacle}).`,
  },
  compiler: {
    packages: ['build-essential', 'python3'],
    explain: (obstacle) =>
      `A C++ compiler is needed for sqlite3, the embedded engine (${obstacle}).\n` +
      'Install it yourself: sudo apt-get install build-essential python3',
  },
  sqliteLibrary: {
    packages: ['libsqlite3-dev'],
    explain: (obstacle) =>
      `The SQLite headers are not installed (${obstacle}).\n` +
      'sqlite3 is compiled with its bundled SQLite instead, which takes minutes.\n' +
      'To avoid that: sudo apt-get install libsqlite3-dev',
  },
};
