/** The libdqlite binding: library discovery, the native node, its directory lock and its identifier. */
export { DirectoryLock } from './directory-lock.js';
export { sendUnixDatagram } from './datagram.js';
export { duplicateDescriptor, inspectListener, setCloseOnExec } from './descriptors.js';
export { DqliteNode, type DqliteNodeOptions } from './dqlite-node.js';
export { findLibrary, type LoadedLibrary } from './library.js';
export { BOOTSTRAP_ID, generateNodeId } from './node-id.js';
export { isRaftFile } from './raft-files.js';
export { SqliteFile } from './sqlite-file.js';
