/** Default settings for tests. */
import type { LoggerService } from '@nestjs/common';
import type { ParsedDaemonArgs } from './parse-daemon-args.js';

/** Discards all log entries. */
export const silentLogger: LoggerService = {
  log: () => undefined,
  warn: () => undefined,
  error: () => undefined,
};

/** Sets every timeout except `stall` to `timeoutMs` milliseconds. */
export function timeoutsOf(timeoutMs: number): ParsedDaemonArgs['timeouts'] {
  return {
    request: timeoutMs,
    statement: timeoutMs,
    stall: 60_000,
    ready: timeoutMs,
    probe: timeoutMs,
    handover: timeoutMs,
  };
}
