/** Test support: settings that a test does not care about. */
import type { LoggerService } from '@nestjs/common';
import type { ParsedDaemonArgs } from './parse-daemon-args.js';

/** Drops everything. */
export const silentLogger: LoggerService = {
  log: () => undefined,
  warn: () => undefined,
  error: () => undefined,
};

/** Every time limit the same. @param limitMs milliseconds */
export function timeoutsOf(limitMs: number): ParsedDaemonArgs['timeouts'] {
  return {
    request: limitMs,
    statement: limitMs,
    stall: 60_000,
    ready: limitMs,
    probe: limitMs,
    handover: limitMs,
  };
}
