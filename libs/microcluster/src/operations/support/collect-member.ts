/** Collects the details, events and metrics of one member. */
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { clearTimeout, setTimeout } from '@microcluster/dqlite/internal/timers';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import type { MicroclusterClient } from '../../client/microcluster-client.js';
import { errorMessage } from '../../errors/causes.js';
import { isClientError } from '../../errors/client-error.js';
import { streamedEventSchema } from '../../protocol/cluster-events.js';
import { encodeValue, parseValue } from '../../protocol/parse-body.js';
import { allowedEvents, allowedMetrics } from './allowlist.js';
import type { ArchiveContents } from './archive-contents.js';
import { memberDetailsSchema, SUPPORT_PATH } from './member-details.js';

/** An event stream has no end. Its retained events arrive without a pause, so it is read until one this long. */
const PAUSE_MS = 1_000;
const OLD_RELEASE = 'The member runs an earlier release or another implementation';

export interface Call {
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

/** Failures are recorded in `contents`. */
export async function collectMember(
  client: MicroclusterClient,
  folder: string,
  contents: ArchiveContents,
  call: Call,
): Promise<void> {
  const addEvents = (events: readonly unknown[]): void => {
    const lines = allowedEvents(events).map((event) => `${JSON.stringify(event)}\n`);
    contents.addText(`${folder}/events.jsonl`, lines.join(''));
  };
  const addMetrics = (text: string): void => {
    contents.addText(`${folder}/metrics.txt`, allowedMetrics(text));
  };
  const missing = (file: string) => (error: unknown) => {
    contents.addMissing(`${folder}/${file}`, errorMessage(error));
  };
  try {
    const body = await client.request('GET', SUPPORT_PATH, call);
    const { system, settings, events, metrics } = parseValue(memberDetailsSchema, body, 'details');
    contents.addJson(`${folder}/details.json`, { system, settings });
    addEvents(events);
    addMetrics(metrics);
  } catch (error) {
    const isOld = isClientError(error, 'REPLIED') && error.status === 404;
    missing('details.json')(isOld ? OLD_RELEASE : error);
    await Promise.all([
      replayEvents(client, call).then(addEvents, missing('events.jsonl')),
      readMetrics(client, call).then(addMetrics, missing('metrics.txt')),
    ]);
  }
}

/** A stream that is to resume after an unknown ID begins with a `gap`, followed by all retained events. */
async function replayEvents(client: MicroclusterClient, call: Call): Promise<unknown[]> {
  const events: unknown[] = [];
  const paused = new AbortController();
  const signal = anySignal(call.signal, paused.signal, timeLimit(call.timeoutMs));
  let timer: NodeJS.Timeout | undefined;
  try {
    for await (const event of client.events({ timeoutMs: 0, signal, lastEventId: 'start' })) {
      events.push(encodeValue(streamedEventSchema, event));
      timer = timer?.refresh() ?? setTimeout(() => paused.abort(), PAUSE_MS);
    }
  } catch (error) {
    if (!signal.aborted) throw error;
    if (events.length === 0)
      throw new Error(`No response within ${call.timeoutMs} ms`, { cause: error });
  } finally {
    clearTimeout(timer);
  }
  return events;
}

async function readMetrics(client: MicroclusterClient, call: Call): Promise<string> {
  // Add a deadline, because a raw request's timeout covers only the response headers.
  const signal = anySignal(call.signal, timeLimit(call.timeoutMs));
  const { status, body } = await client.raw('GET', '/core/1.0/metrics', { ...call, signal });
  const chunks: Buffer[] = [];
  for await (const chunk of body) chunks.push(Buffer.from(chunk));
  if (status === 200) return Buffer.concat(chunks).toString();
  throw new Error(
    `The member does not serve its metrics to other members (status ${status}); run the command on that machine too`,
  );
}
