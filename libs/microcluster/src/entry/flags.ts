/** `@microcluster/nest/flags`: the standard command line of a daemon. It does not load Nest. */
export type { DaemonFlags, DaemonProgram } from '../module/flags/daemon-flags.js';
export { parseDaemonFlags } from '../module/flags/parse-flags.js';
