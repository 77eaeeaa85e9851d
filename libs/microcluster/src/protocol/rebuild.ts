/** The names that clients use for a cluster that awaits a restore (protocol.md, "Rebuild"). */

export const START_EMPTY_PATH = '/core/1.0/rebuild/start-empty';

/** The name of the readiness check that fails meanwhile, and of the doctor's finding. */
export const REBUILD_CHECK = 'rebuild';
