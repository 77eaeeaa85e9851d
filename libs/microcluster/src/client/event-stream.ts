/** Streams cluster events from one daemon (`GET /core/1.0/events`). */
import { text as textOf } from 'node:stream/consumers';
import { StringDecoder } from 'node:string_decoder';
import type { Readable } from 'node:stream';
import { clearTimeout, setTimeout } from '@microcluster/dqlite/internal/timers';
import { errorMessage } from '../errors/causes.js';
import { isClientError, MicroclusterClientError } from '../errors/client-error.js';
import type { StreamedEvent } from '../protocol/cluster-events.js';
import type { Endpoint } from './endpoint.js';
import { describeFailure, performRaw, urlOf, type Exchange } from './exchange.js';
import { readEnvelope } from './read-envelope.js';

export const EVENTS_PATH = '/core/1.0/events';
/** A daemon sends a keep-alive every 15 s. The stream fails after this many milliseconds without data. */
const IDLE_TIMEOUT_MS = 45_000;
/** Far longer than any event. */
const MAX_LINE_CHARACTERS = 1024 * 1024;

/** Options for streaming events. */
export interface FollowEventsOptions {
  /** Aborts the iteration, which then rejects with the code `ABORTED`. */
  readonly signal?: AbortSignal;
  /** The timeout for opening the stream, in milliseconds. 0 disables it. Default: the client's timeout, 30,000. */
  readonly timeoutMs?: number;
  /** Resumes after the event with this ID, if the daemon still has the later events. */
  readonly lastEventId?: string;
  /** Called once the stream is open. Every event from then on is yielded. */
  readonly onOpen?: () => void;
}

/**
 * Yields events as they occur. Returns when the daemon closes the stream because it shuts down or closes the listener.
 *
 * @throws MicroclusterClientError if the daemon rejects the request or the stream is interrupted
 */
export async function* followEvents(
  endpoint: Endpoint,
  request: Exchange,
  { lastEventId, onOpen }: Pick<FollowEventsOptions, 'lastEventId' | 'onOpen'>,
): AsyncGenerator<StreamedEvent, void, void> {
  const exchange: Exchange = {
    ...request,
    headers: {
      ...request.headers,
      accept: 'text/event-stream',
      ...(lastEventId !== undefined && { 'last-event-id': lastEventId }),
    },
  };
  const reply = await performRaw(endpoint, exchange);
  try {
    if (!isEventStream(reply.headers['content-type'])) {
      const text = await textOf(reply.body);
      readEnvelope(
        { status: reply.status, statusText: reply.statusText, text },
        urlOf(endpoint, exchange),
      );
      throw badReply(endpoint, 'it is not an event stream');
    }
    onOpen?.();
    for await (const data of dataOf(reply.body)) {
      const event = await parse(endpoint, data);
      if (event !== undefined) yield event;
    }
  } catch (error) {
    throw describeInterruption(error, endpoint, exchange);
  } finally {
    reply.body.destroy();
  }
}

/** Reports any failure of an open stream as a lost connection, whichever error the HTTP parser raised. */
function describeInterruption(error: unknown, endpoint: Endpoint, exchange: Exchange): unknown {
  if (isClientError(error) || exchange.signal?.aborted === true) {
    return describeFailure(error, endpoint, exchange, new AbortController().signal);
  }
  const text = `The event stream from ${endpoint.label} was interrupted; reconnect with the ID of the last event`;
  return MicroclusterClientError.local('DISCONNECTED', text, error);
}

/** Yields the `data` field of each message. Our messages have one data line, and their other fields are redundant. */
async function* dataOf(body: Readable): AsyncGenerator<string, void, void> {
  const decoder = new StringDecoder('utf8');
  const silence = setTimeout(() => {
    body.destroy(new Error(`No data was received for ${IDLE_TIMEOUT_MS} ms`));
  }, IDLE_TIMEOUT_MS);
  try {
    let rest = '';
    for await (const chunk of body) {
      silence.refresh();
      const lines = (rest + decoder.write(Buffer.from(chunk))).split('\n');
      rest = lines.pop() ?? '';
      if (rest.length > MAX_LINE_CHARACTERS) throw new Error('A line of the stream is too long');
      for (const line of lines) if (line.startsWith('data: ')) yield line.slice('data: '.length);
    }
  } finally {
    clearTimeout(silence);
  }
}

const loadParsers = () =>
  Promise.all([
    import('../protocol/cluster-events.js'),
    import('../protocol/parse-body.js'),
    import('../protocol/json.js'),
  ]);
let parsers: ReturnType<typeof loadParsers> | undefined;

/** Returns `undefined` for an event type that only a newer release knows. */
async function parse(endpoint: Endpoint, data: string): Promise<StreamedEvent | undefined> {
  const [{ isKnownEvent, streamedEventSchema }, { parseValue }, { parseJson }] = await (parsers ??=
    loadParsers());
  try {
    const value = parseJson(data);
    return isKnownEvent(value) ? parseValue(streamedEventSchema, value, 'event') : undefined;
  } catch (cause) {
    throw badReply(endpoint, errorMessage(cause), cause);
  }
}

function isEventStream(type: string | readonly string[] | undefined): boolean {
  return typeof type === 'string' && type.startsWith('text/event-stream');
}

function badReply(endpoint: Endpoint, reason: string, cause?: unknown): MicroclusterClientError {
  const text = `${endpoint.label} sent an unexpected response to ${EVENTS_PATH}: ${reason}`;
  return MicroclusterClientError.local('BAD_REPLY', text, cause);
}
