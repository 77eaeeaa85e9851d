/**
 * Reads the body of a Core API request. It is limited in size, and is parsed as JSON regardless of its Content-Type.
 */
import type { IncomingMessage } from 'node:http';
import { errorMessage } from '../../errors/causes.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { parseJson } from '../../protocol/json.js';
import { jsonTextOf } from './json-text.js';

/**
 * Reads the whole body.
 *
 * @param limit the maximum size in bytes
 * @throws MicroclusterError `BODY_TOO_LARGE` (413), or `MALFORMED_BODY` (400) if the client disconnects
 */
export async function readBody(request: IncomingMessage, limit: number): Promise<Buffer> {
  const announced = Number(request.headers['content-length'] ?? 0);
  if (announced > limit) throw new MicroclusterError('BODY_TOO_LARGE', { limit });
  const chunks: Buffer[] = [];
  let length = 0;
  return new Promise((resolve, reject) => {
    const settle = () => {
      request.off('data', onData).off('end', onEnd).off('error', onBroken).off('close', onBroken);
    };
    const onData = (chunk: Buffer) => {
      length += chunk.length;
      if (length > limit) {
        settle();
        reject(new MicroclusterError('BODY_TOO_LARGE', { limit }));
        return;
      }
      chunks.push(chunk);
    };
    const onEnd = () => {
      settle();
      resolve(Buffer.concat(chunks, length));
    };
    const onBroken = () => {
      settle();
      reject(new MicroclusterError('MALFORMED_BODY', { reason: 'the client disconnected' }));
    };
    request.on('data', onData).on('end', onEnd).on('error', onBroken).on('close', onBroken);
  });
}

/**
 * Parses a body as JSON.
 *
 * @returns `undefined` for an empty body
 * @throws MicroclusterError `MALFORMED_BODY` (400) with the reason
 */
export function parseRequestBody(body: Buffer): unknown {
  if (body.length === 0) return undefined;
  try {
    return parseJson(jsonTextOf(body));
  } catch (cause) {
    const detail = cause instanceof Error ? (cause.cause ?? cause) : cause;
    const reason = errorMessage(detail);
    throw new MicroclusterError('MALFORMED_BODY', { reason }, { cause });
  }
}
