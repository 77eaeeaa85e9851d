/** What is taken from the system: which packages have it, and what it means when they cannot be installed. */

/**
 * @typedef {object} Need
 * @property {readonly string[]} packages of Debian and its kin
 * @property {(obstacle: string) => string} explain what to do by hand, and what is missing without it
 */

/** @type {Readonly<Record<string, Need>>} */
export const SYSTEM_NEEDS = {
  dqlite: {
    packages: ['libdqlite0'],
    explain: (obstacle) =>
      `libdqlite is not installed (${obstacle}).\n` +
      'Install it yourself to form clusters:\n' +
      '  Debian, Ubuntu:  sudo apt-get install libdqlite0\n' +
      '  elsewhere:       build libdqlite or libcowsql, and set MICROCLUSTER_LIBDQLITE to its .so file',
  },
  interop: {
    packages: ['go-dqlite'],
    explain: (obstacle) =>
      `The tools of Debian's go-dqlite package are not installed (${obstacle}).\n` +
      'Tests against them are skipped. To run them: sudo apt-get install go-dqlite',
  },
  namespaces: {
    packages: ['iproute2', 'nftables'],
    explain: (obstacle) =>
      `ip and nft, which make and break network namespaces, are not installed (${obstacle}).\n` +
      'The faults of the network are done by proxies on the loopback interface instead. For namespaces:\n' +
      '  sudo apt-get install iproute2 nftables',
  },
  engineCompiler: {
    packages: ['gcc', 'libc6-dev', 'make'],
    explain: (obstacle) => `A C compiler and make are not installed (${obstacle}).`,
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
      `The headers of SQLite are not installed (${obstacle}).\n` +
      'sqlite3 is compiled with an SQLite of its own instead, which takes minutes.\n' +
      'To avoid it: sudo apt-get install libsqlite3-dev',
  },
};
