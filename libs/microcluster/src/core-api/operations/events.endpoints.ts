/** `GET /core/1.0/events`: cluster events, as server-sent events or over a WebSocket. */
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { Injectable } from '@nestjs/common';
import { CORE_LISTENER, UNIX_LISTENER } from '../../http/access/listener-names.js';
import { CoreRoute, type CoreRequest, RawReply } from '../../http/core-router/core-route.js';
import type { CoreUpgrade } from '../../http/core-router/core-upgrades.js';
import { EventStreams } from '../../operations/events/event-streams.js';
import { EventWebSockets } from '../../operations/events/event-web-sockets.js';
import {
  EVENT_STREAM_HEADERS,
  serverSentEvents,
} from '../../operations/events/server-sent-events.js';

/** Both transports share this path and its access rule. An `Upgrade` header selects the WebSocket. */
export const EVENTS_PATH = '/core/1.0/events';

/** Replaces the `Last-Event-ID` header for clients that cannot send one, such as a browser's WebSocket. */
const LAST_ID_PARAMETER = 'last_event_id';

@Injectable()
export class EventsEndpoints {
  private readonly webSockets = new EventWebSockets();

  constructor(private readonly streams: EventStreams) {}

  @CoreRoute('GET', EVENTS_PATH, {
    scope: 'status',
    listeners: [UNIX_LISTENER, CORE_LISTENER],
    allowedBeforeInit: true,
    doc: {
      summary: 'Stream cluster events',
      query: {
        [LAST_ID_PARAMETER]:
          'The ID of the last event that the client received. The stream resumes after it.',
      },
      rawType: 'text/event-stream',
    },
  })
  follow({ headers, query, signal, draining }: CoreRequest): RawReply {
    this.streams.requireCapacity();
    const { body, sink } = serverSentEvents();
    void this.streams.serve(lastIdOf(headers, query), anySignal(signal, draining), sink);
    return new RawReply(200, body, EVENT_STREAM_HEADERS);
  }

  upgrade({ request, socket, head, query, draining }: CoreUpgrade): void {
    this.streams.requireCapacity();
    this.webSockets.accept(request, socket, head, (sink, disconnected) => {
      const after = lastIdOf(request.headers, query);
      void this.streams.serve(after, anySignal(disconnected, draining), sink);
    });
  }
}

function lastIdOf(headers: CoreRequest['headers'], query: URLSearchParams): string | undefined {
  const sent = headers['last-event-id'] ?? query.get(LAST_ID_PARAMETER) ?? '';
  const id = Array.isArray(sent) ? sent.join() : sent;
  return id === '' ? undefined : id;
}
