import { PINNED_ENGINE } from '@microcluster/dqlite/internal';

/** Describes the libdqlite build in the database process, for the log, the doctor and the other members. */
export const LIBRARY_LABEL = `libdqlite ${PINNED_ENGINE.version} (pinned)`;
