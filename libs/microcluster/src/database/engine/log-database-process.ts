/** Logs which libdqlite build a database process has loaded, and why a database process has exited. */
import type { DqliteProcess } from '@microcluster/dqlite';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import { LIBRARY_LABEL } from './library-label.js';

/** Call this before `host` starts. */
export function logDatabaseProcess(host: DqliteProcess, logger: ParsedDaemonArgs['logger']): void {
  let hasStarted = false;
  host.onStatus((status, error) => {
    if (status === 'restarting' && error !== undefined) {
      const backtrace = Array.isArray(error.cause) ? error.cause : undefined;
      logger.warn({ event: 'database-process-restarting', error, ...(backtrace && { backtrace }) });
    }
    if (status !== 'running' || hasStarted) return;
    hasStarted = true;
    logger.log({ event: 'database-engine', engine: LIBRARY_LABEL });
  });
}
