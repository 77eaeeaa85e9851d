/** Sends traced requests, and reads the spans that `instrument.mjs` logs. */
import { randomBytes } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import type { Daemon } from '../support/daemon.js';

export interface LoggedSpan {
  readonly name: string;
  readonly kind: string;
  readonly traceId: string;
  readonly spanId: string;
  readonly parent?: string;
  readonly attributes: Readonly<Record<string, unknown>>;
  /** The traces that it links to. */
  readonly linked: readonly string[];
}

/** The headers of a request in a new trace. */
export function newTrace(): { traceId: string; headers: Record<string, string> } {
  const traceId = randomBytes(16).toString('hex');
  const traceparent = `00-${traceId}-${randomBytes(8).toString('hex')}-01`;
  return { traceId, headers: { traceparent, tracestate: 'vendor=value' } };
}

/** The spans that have started on the members, optionally only those of one trace. */
export async function spansOf(members: readonly Daemon[], traceId?: string): Promise<LoggedSpan[]> {
  const logs = await Promise.all(members.map(({ logFile }) => readFile(logFile, 'utf8')));
  return logs
    .flatMap((log) => [...log.matchAll(/^SPAN (.*)\n/gm)])
    .map(([, json = '']): LoggedSpan => JSON.parse(json))
    .filter((span) => traceId === undefined || span.traceId === traceId);
}
