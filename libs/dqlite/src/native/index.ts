/** The libdqlite binding: library discovery, the native node, its directory lock and its identifier. */
export { DirectoryLock } from './directory-lock.js';
export { CORRUPTION_ADVICE } from './damage.js';
export { sendUnixDatagram } from './datagram.js';
export { duplicateDescriptor, inspectListener, setCloseOnExec } from './descriptors.js';
export { DqliteNode, type DqliteNodeOptions, type DqliteNodeState } from './dqlite-node.js';
export { findLibrary, type LoadedLibrary } from './library.js';
export { BOOTSTRAP_ID, generateNodeId } from './node-id.js';
export { isRaftFile } from './raft-files.js';
export { SqliteFile, type SqliteFileOptions, type SqliteFileResult } from './sqlite-file.js';
