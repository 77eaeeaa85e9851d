/** Collects the details, events and metrics of one member. */
import type { MicroclusterClient } from '../../client/microcluster-client.js';
import { isGoPeer } from '../../client/peer-kind.js';
import { errorMessage } from '../../errors/causes.js';
import { parseValue } from '../../protocol/parse-body.js';
import { allowedEvents, allowedMetrics } from './allowlist.js';
import type { ArchiveContents } from './archive-contents.js';
import { memberDetailsSchema, SUPPORT_PATH } from './member-details.js';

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
  try {
    const body = await client.request('GET', SUPPORT_PATH, call);
    const { system, settings, events, metrics } = parseValue(memberDetailsSchema, body, 'details');
    contents.addJson(`${folder}/details.json`, { system, settings });
    const lines = allowedEvents(events).map((event) => `${JSON.stringify(event)}\n`);
    contents.addText(`${folder}/events.jsonl`, lines.join(''));
    contents.addText(`${folder}/metrics.txt`, allowedMetrics(metrics));
  } catch (error) {
    const reason = isGoPeer(error) ? 'The member runs Go Microcluster' : errorMessage(error);
    for (const file of ['details.json', 'events.jsonl', 'metrics.txt'])
      contents.addMissing(`${folder}/${file}`, reason);
  }
}
