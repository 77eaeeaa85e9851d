/** Streams events as server-sent events (`text/event-stream` in the HTML standard). */
import { once } from 'node:events';
import { PassThrough, type Readable } from 'node:stream';
import type { StreamItem } from './event-log.js';
import { serializeEvent, type EventSink } from './event-streams.js';

export const EVENT_STREAM_HEADERS: Readonly<Record<string, string>> = {
  'Content-Type': 'text/event-stream',
  'Cache-Control': 'no-store',
  // Stops a reverse proxy from buffering the stream.
  'X-Accel-Buffering': 'no',
};

/** Creates a response body and the sink that writes to it. */
export function serverSentEvents(): { readonly body: Readable; readonly sink: EventSink } {
  const body = new PassThrough();
  // Headers are sent only with the first chunk, so write a comment to confirm the connection immediately.
  body.write(': connected\n\n');
  const sink: EventSink = {
    async send(item) {
      if (!body.write(frameOf(item))) await once(body, 'drain');
    },
    end: () => body.end(),
    destroy: () => body.destroy(),
  };
  return { body, sink };
}

function frameOf(item: StreamItem): string {
  if (item === 'idle') return ': keep-alive\n\n';
  const id = item.type === 'gap' ? '' : `id: ${item.id}\n`;
  return `${id}event: ${item.type}\ndata: ${serializeEvent(item)}\n\n`;
}
