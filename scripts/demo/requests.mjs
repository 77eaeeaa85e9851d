/** Plain HTTP requests on real sockets, without our client. */
import { once } from 'node:events';
import { request as httpRequest } from 'node:http';
import { request as httpsRequest } from 'node:https';

const TIMEOUT_MS = 60_000;

/**
 * @typedef {object} ParsedResponse
 * @property {number} status
 * @property {string} text
 * @property {unknown} json the parsed body, or undefined if it is not JSON
 * @property {unknown} metadata the payload of a success envelope
 * @property {string} error the message of an error envelope, or empty
 * @property {string} code the code of an error, or empty
 */

/** Uses a new connection, because the process behind an earlier one may have been killed. */
export function overSocket(socketPath, method, path, body, timeoutMs = TIMEOUT_MS) {
  return send({ socketPath, agent: false }, method, path, body, timeoutMs);
}

/** Like {@link overSocket}. `tls` holds options of `https.request()`. */
export function overTls(address, tls, method, path, body, timeoutMs = TIMEOUT_MS) {
  const { hostname: host, port } = new URL(`https://${address}`);
  const target = { host, port, ...tls, minVersion: 'TLSv1.3', agent: false };
  return send(target, method, path, body, timeoutMs);
}

/** Like {@link open}, but reads and parses the response. */
export async function send(target, method, path, body, timeoutMs) {
  const response = await open(target, method, path, body, timeoutMs);
  let text = '';
  for await (const chunk of response.setEncoding('utf8')) text += chunk;
  return toParsedResponse(
    response.statusCode,
    text,
    response.headers['x-microcluster-error'] ?? '',
  );
}

/**
 * @param {import('node:https').RequestOptions} target a Unix socket, or a TLS server
 * @param {unknown} body a Buffer is sent as plain text, and any other value as JSON
 * @returns {Promise<import('node:http').IncomingMessage>} the response, as soon as its headers have arrived
 */
export async function open(target, method, path, body, timeoutMs) {
  const [type, payload] = Buffer.isBuffer(body)
    ? ['text/plain', body]
    : ['application/json', JSON.stringify(body)];
  const headers = {
    ...target.headers,
    ...(payload && { 'content-type': type, 'content-length': Buffer.byteLength(payload) }),
  };
  const options = { ...target, method, path, headers, signal: AbortSignal.timeout(timeoutMs) };
  const request = target.socketPath ? httpRequest(options) : httpsRequest(options);
  // Sending the rest of the body may fail after the response has arrived.
  request.on('error', () => undefined).end(payload);
  const [response] = await once(request, 'response');
  return response;
}

/** @returns {ParsedResponse} */
export function toParsedResponse(status, text, code) {
  let json;
  try {
    json = JSON.parse(text);
  } catch {
    json = undefined;
  }
  const error = typeof json?.error === 'string' ? json.error : '';
  return { status, text, json, metadata: json?.metadata, error, code };
}
