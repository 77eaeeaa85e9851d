/** Runs a node of this release on an unpatched libdqlite, in place of a Go member. */
import { PINNED_ENGINE } from '../../libs/dqlite/src/native/pinned-engine.js';
import { wrappedEngine } from '../../libs/dqlite/src/native/wrapped-engine.fixture.js';
import { temporaryFolder } from '../../libs/engine/support/folder.fixture.js';
import { unpatchedLibraryFile } from './debian-library.js';

/** The functions that only the pinned engine has. */
const ADDITIONS = [
  'enable_exit_on_error',
  'expect_marker',
  'read_hash',
  'report_crashes',
  'reserve_disk_space',
  'reserve_tables',
  'rewrite_files',
  'scale_snapshots',
  'set_capacity',
  'set_memory',
  'unreadable_snapshot',
  'waiting_index',
  'write_progress',
];

/**
 * Builds a library that is upstream's libdqlite, but passes the loader's check. It lasts until the test ends.
 *
 * @returns the value for `MICROCLUSTER_LIBDQLITE`
 */
export async function otherBuild(): Promise<string> {
  const source = [
    `int microcluster_engine_revision(void) { return ${PINNED_ENGINE.revision}; }`,
    ...ADDITIONS.map((name) => `long microcluster_${name}(void) { return 0; }`),
  ];
  return wrappedEngine(await temporaryFolder(), source.join('\n'), await unpatchedLibraryFile());
}
