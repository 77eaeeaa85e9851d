/** A fake daemon on a Unix socket or a loopback port, for tests of the CLI's output. */
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer, type Server } from 'node:http';
import type { AddressInfo, ListenOptions } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';

/** A recorded request: method, path with query, and body. */
export type RecordedRequest = readonly [string, string, unknown];

/** The payload of a response, or the status and message of an error. */
export type Reply =
  | { readonly metadata: unknown; readonly headers?: Readonly<Record<string, string>> }
  | { readonly status: number; readonly error: string }
  /** Server-sent events; the stream ends after them. */
  | { readonly events: readonly object[] }
  /** The start of a response that never ends, as from a daemon that hangs while sending. */
  | { readonly beginning: string; readonly type?: string };

/**
 * Serves `replies` in order until the test finishes.
 *
 * @returns the state directory to pass to a command, and the requests received so far
 */
export async function fakeDaemon(
  ...replies: readonly Reply[]
): Promise<{ stateDir: string; requests: RecordedRequest[] }> {
  const stateDir = await mkdtemp(join(tmpdir(), 'microctl-'));
  onTestFinished(() => rm(stateDir, { recursive: true, force: true }));
  const { requests } = await serve({ path: join(stateDir, 'control.socket') }, replies);
  return { stateDir, requests };
}

/** Like {@link fakeDaemon}, for `--url`. */
export async function fakeManagementServer(
  ...replies: readonly Reply[]
): Promise<{ url: string; requests: RecordedRequest[] }> {
  const { server, requests } = await serve({ host: '127.0.0.1', port: 0 }, replies);
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, requests };
}

async function serve(
  where: ListenOptions,
  replies: readonly Reply[],
): Promise<{ server: Server; requests: RecordedRequest[] }> {
  const requests: RecordedRequest[] = [];
  const left = [...replies];
  const server = createServer(async (request, response) => {
    const chunks: Buffer[] = [];
    for await (const chunk of request) chunks.push(Buffer.from(chunk));
    const text = Buffer.concat(chunks).toString('utf8');
    const body: unknown = text === '' ? undefined : JSON.parse(text);
    requests.push([request.method ?? '', request.url ?? '', body]);
    const reply = left.shift() ?? { status: 500, error: 'too many requests' };
    if ('events' in reply) {
      response.writeHead(200, { 'content-type': 'text/event-stream' });
      response.end(reply.events.map((event) => `data: ${JSON.stringify(event)}\n\n`).join(''));
      return;
    }
    if ('beginning' in reply) {
      response.writeHead(200, { 'content-type': reply.type ?? 'application/octet-stream' });
      response.flushHeaders();
      response.write(reply.beginning);
      return;
    }
    const failed = 'error' in reply;
    response.writeHead(failed ? reply.status : 200, {
      'content-type': 'application/json',
      ...(failed ? {} : reply.headers),
    });
    response.end(
      JSON.stringify({
        type: failed ? 'error' : 'sync',
        status: failed ? '' : 'Success',
        status_code: failed ? 0 : 200,
        operation: '',
        error_code: failed ? reply.status : 0,
        error: failed ? reply.error : '',
        metadata: failed ? null : reply.metadata,
      }),
    );
  });
  server.listen(where);
  await once(server, 'listening');
  onTestFinished(() => {
    server.closeAllConnections();
    server.close();
  });
  return { server, requests };
}
