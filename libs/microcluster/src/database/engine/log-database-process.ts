/** Logs which libdqlite build a database process has loaded, and why a database process has exited. */
import type { DqliteProcess } from '@microcluster/dqlite';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import { engineAdvice } from './engine-advice.js';
import { libraryLabel } from './library-label.js';

/** Call this before `host` starts. */
export function logDatabaseProcess(host: DqliteProcess, logger: ParsedDaemonArgs['logger']): void {
  let logged: string | undefined;
  host.onStatus((status, error) => {
    if (status === 'restarting' && error !== undefined) {
      const backtrace = Array.isArray(error.cause) ? error.cause : undefined;
      logger.warn({ event: 'database-process-restarting', error, ...(backtrace && { backtrace }) });
    }
    const { library } = host;
    if (status !== 'running' || library === undefined) return;
    // Each new process loads libdqlite again, and may find a different build.
    const engine = libraryLabel(library);
    if (engine === logged) return;
    logged = engine;
    logger.log({ event: 'database-engine', engine, file: library.file });
    const advice = engineAdvice(library.pinnedEngineError);
    if (library.pinnedEngineError !== undefined) {
      logger.error({
        event: 'database-engine-not-loaded',
        reason: library.pinnedEngineError,
        advice,
      });
    }
    if (library.isUntested === true) {
      logger.warn({
        event: 'database-engine-untested',
        engine,
        advice:
          'build the engine from the pinned releases of libdqlite and SQLite before you use it in production',
      });
    }
    if (library.dataLossRisks.length === 0) return;
    logger.warn({
      event: 'database-engine-can-lose-data',
      engine,
      reason: library.dataLossRisks.join(' '),
      advice,
    });
  });
}
