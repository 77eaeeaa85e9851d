/** Plain HTTP requests on real sockets, without our client. */
import { once } from 'node:events';
import { type ClientRequest, IncomingMessage, request as httpRequest } from 'node:http';
import { request as httpsRequest, type RequestOptions } from 'node:https';

const TIMEOUT_MS = 60_000;

/** A parsed response. */
export interface ParsedResponse {
  readonly status: number;
  readonly text: string;
  /** The parsed body, or undefined if it is not JSON. */
  readonly json: unknown;
  /** The payload of a success envelope. */
  readonly metadata: unknown;
  /** The message of an error envelope, or empty. */
  readonly error: string;
  /** The code of an error, or empty. */
  readonly code: string;
}

export function overSocket(
  socketPath: string,
  method: string,
  path: string,
  body?: unknown,
  timeoutMs = TIMEOUT_MS,
): Promise<ParsedResponse> {
  // Do not reuse connections: the process behind one may have been killed.
  return send(
    (options) => httpRequest({ socketPath, agent: false, ...options }),
    method,
    path,
    body,
    timeoutMs,
  );
}

export function overTls(
  address: string,
  tls: Pick<RequestOptions, 'cert' | 'key' | 'ca' | 'servername' | 'rejectUnauthorized'>,
  method: string,
  path: string,
  body?: unknown,
): Promise<ParsedResponse> {
  const { hostname: host, port } = new URL(`https://${address}`);
  return send(
    (options) =>
      httpsRequest({ host, port, ...tls, minVersion: 'TLSv1.3', agent: false, ...options }),
    method,
    path,
    body,
  );
}

async function send(
  open: (options: RequestOptions) => ClientRequest,
  method: string,
  path: string,
  body: unknown,
  timeoutMs = TIMEOUT_MS,
): Promise<ParsedResponse> {
  const payload = body === undefined ? undefined : JSON.stringify(body);
  const signal = AbortSignal.timeout(timeoutMs);
  const request = open({
    method,
    path,
    signal,
    headers:
      payload === undefined
        ? {}
        : { 'content-type': 'application/json', 'content-length': Buffer.byteLength(payload) },
  });
  // Sending the rest of the body may fail after the response has arrived.
  request.on('error', () => undefined);
  request.end(payload);
  const [response]: unknown[] = await once(request, 'response');
  if (!(response instanceof IncomingMessage)) throw new Error(`${method} ${path}: no response`);
  const chunks: Buffer[] = [];
  for await (const chunk of response) chunks.push(Buffer.from(chunk));
  const code = response.headers['x-microcluster-error'];
  return toParsedResponse(
    response.statusCode ?? 0,
    Buffer.concat(chunks).toString('utf8'),
    typeof code === 'string' ? code : '',
  );
}

export function toParsedResponse(status: number, text: string, code: string): ParsedResponse {
  let json: unknown;
  try {
    json = JSON.parse(text);
  } catch {
    json = undefined;
  }
  const envelope = typeof json === 'object' && json !== null ? json : {};
  return {
    status,
    text,
    json,
    metadata: 'metadata' in envelope ? envelope.metadata : undefined,
    error: 'error' in envelope && typeof envelope.error === 'string' ? envelope.error : '',
    code,
  };
}
