/** Derives the features and workarounds of a libdqlite build from its name and version. */

/** What is known about the libdqlite build that runs a node. docs/reference/engine.md has the same facts as a table. */
export interface LibraryProfile {
  readonly name: 'libdqlite' | 'libcowsql';
  /** Such as `1.18.7`. */
  readonly version: string;
  /** The name or path that it was loaded from. */
  readonly file: string;
  /** Whether it is the pinned engine: this project's patched build. */
  readonly isPinned: boolean;
  /** The dynamic loader's error, if the pinned engine is installed, but this build is used because it cannot be loaded. */
  readonly pinnedEngineError?: string;
  /** `true` if the patches were applied to a later release than the pinned one. `isPinned` is then `true` too. */
  readonly isUntested?: boolean;
  /**
   * `true` if it rejects a write that does not fit on the disk, and releases memory and disk space after a compaction.
   * The pinned engine of release 0.2 does not.
   */
  readonly managesSpace?: boolean;
  /**
   * `true` if it holds a transaction only twice in memory, and rejects one that does not fit. The pinned engine of
   * release 0.4 does not.
   */
  readonly managesMemory?: boolean;
  /**
   * Whether we know its Raft messages and log files. The workarounds that synthesize a message or repair a file are
   * disabled otherwise.
   */
  readonly hasKnownFormats: boolean;
  /** The known ways in which it can lose an acknowledged write, one sentence each. */
  readonly dataLossRisks: readonly string[];
}

/** What the loaded libdqlite reports about itself. */
export interface LibraryIdentity extends Pick<
  LibraryProfile,
  | 'name'
  | 'file'
  | 'isPinned'
  | 'pinnedEngineError'
  | 'isUntested'
  | 'managesSpace'
  | 'managesMemory'
> {
  /** Major * 10,000 + minor * 100 + patch. */
  readonly versionNumber: number;
}

/** Release 1.11 still reports the number of 1.10.0. */
const VERSION_1_11 = 1_10_00;
/** The first release that requires a Raft library whose new leaders commit an empty entry first. */
const VERSION_1_15 = 1_15_00;
/** The last release that we know to disable SQLite's automatic checkpoints. 1.18.7 does not. */
const VERSION_1_18_1 = 1_18_01;
/** For libdqlite and libcowsql, the first release series whose formats have not been verified. */
const FIRST_UNKNOWN = { libdqlite: 1_19_00, libcowsql: 1_16_00 } as const;

const SECOND_VOTE =
  'A leader that is transferring leadership can vote twice in one term, which can elect two leaders.';
const EARLY_CHECKPOINT =
  'A checkpoint can copy a transaction into the database before Raft has committed it, which can corrupt the database of a former leader.';
const STALE_RESPONSE =
  'A new leader can count a delayed heartbeat response as a copy of a write that the follower never received.';

export function profileOf({
  name,
  file,
  isPinned,
  pinnedEngineError,
  isUntested = false,
  managesSpace = false,
  managesMemory = false,
  versionNumber,
}: LibraryIdentity): LibraryProfile {
  const hasKnownFormats = versionNumber >= VERSION_1_11 && versionNumber < FIRST_UNKNOWN[name];
  const dataLossRisks = [
    ...(name === 'libdqlite' && !isPinned ? [SECOND_VOTE] : []),
    ...(name === 'libdqlite' && !isPinned && versionNumber > VERSION_1_18_1
      ? [EARLY_CHECKPOINT]
      : []),
    ...(versionNumber < VERSION_1_15 ? [STALE_RESPONSE] : []),
  ];
  const version = versionText(versionNumber);
  return {
    name,
    version,
    file,
    isPinned,
    ...(pinnedEngineError !== undefined && { pinnedEngineError }),
    ...(isUntested && { isUntested }),
    ...(managesSpace && { managesSpace }),
    ...(managesMemory && { managesMemory }),
    hasKnownFormats,
    dataLossRisks,
  };
}

function versionText(number: number): string {
  if (number === VERSION_1_11) return '1.11';
  return [Math.floor(number / 10_000), Math.floor(number / 100) % 100, number % 100].join('.');
}
