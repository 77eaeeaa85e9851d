/** Sends a stored file as an HTTP response, with conditional requests and ranges (RFC 9110). */
import { Readable } from 'node:stream';
import { finished } from 'node:stream/promises';
import { isDeepStrictEqual } from 'node:util';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { parse as parseRange } from 'range-parser';
import { ServiceError } from '../common/service-error.js';
import type { FileStore } from './file-store.js';
import type { FileInfo } from './file-table.js';
import { checkPreconditions, etagOf } from './preconditions.js';

export interface ServeFileOptions {
  /** Makes the browser save the file under this name. Default: the browser displays it if it can. */
  readonly downloadAs?: string;
  /** Default: `private, no-cache`, which lets a browser keep the file and revalidate it. */
  readonly cacheControl?: string;
}

/** How to respond to a request for a file. */
type Plan =
  | { readonly status: 200 | 304 | 416 }
  | { readonly status: 206; readonly start: number; readonly end: number };

/**
 * Responds with the file, with a range of it, or with 304 if the client has it. The response forbids scripts, so an
 * uploaded page cannot act on behalf of its viewer.
 *
 * @example
 * \@Get('files/:key')
 * download(\@Param('key') key: string, \@Res() reply: FastifyReply) {
 *   return serveFile(this.files, key, reply);
 * }
 * @throws ServiceError `NOT_FOUND`, which Nest turns into a 404 response
 * @throws PreconditionFailedException which Nest turns into a 412 response
 */
export async function serveFile(
  files: FileStore,
  key: string,
  reply: FastifyReply,
  options: ServeFileOptions = {},
): Promise<void> {
  const { method } = reply.request;
  for (let info = await files.stat(key); info !== undefined;) {
    const plan = planResponse(info, reply.request);
    if (method === 'HEAD' || plan.status === 304 || plan.status === 416) {
      await send(
        withHeaders(reply, info, plan, options),
        method === 'HEAD' && plan.status < 300 ? Readable.from([]) : undefined,
      );
      return;
    }
    const file = await files.get(
      key,
      plan.status === 206 ? { start: plan.start, end: plan.end } : {},
    );
    if (file !== undefined && isDeepStrictEqual(planResponse(file, reply.request), plan)) {
      await send(withHeaders(reply, file, plan, options), file.stream);
      return;
    }
    // The file was replaced or deleted between the two reads.
    info = file;
  }
  throw new ServiceError('NOT_FOUND', `The file "${key}" does not exist`);
}

/** Resolves when the response has ended or its connection has closed. In the second case, `await reply` never does. */
async function send(reply: FastifyReply, body: Readable | undefined): Promise<void> {
  void reply.send(body);
  await finished(reply.raw).catch(() => undefined);
}

function planResponse(file: FileInfo, { method, headers }: FastifyRequest): Plan {
  const access = method === 'GET' || method === 'HEAD' ? 'read' : 'write';
  if (checkPreconditions(headers, file, access) === 'not-modified') return { status: 304 };
  if (method === 'HEAD') return { status: 200 };
  const { size } = file;
  const etag = etagOf(file);
  // If-Range needs a strong validator. A date is not one, because a file can change twice in a second.
  const { range, 'if-range': condition = etag } = headers;
  if (
    range === undefined ||
    condition !== etag ||
    !/^bytes=(\d+-\d*|-\d+)$/.test(range) ||
    size === 0
  )
    return { status: 200 };
  const [only] = parseRange(size, range).ranges;
  return only === undefined ? { status: 416 } : { status: 206, ...only };
}

function withHeaders(
  reply: FastifyReply,
  file: FileInfo,
  plan: Plan,
  { downloadAs, cacheControl = 'private, no-cache' }: ServeFileOptions,
): FastifyReply {
  const { size, contentType, updatedAt } = file;
  reply
    .status(plan.status)
    .headers({ etag: etagOf(file), 'cache-control': cacheControl, 'accept-ranges': 'bytes' });
  if (plan.status === 304) return reply;
  if (plan.status === 416) return reply.header('content-range', `bytes */${size}`);
  return reply.headers({
    'content-type': contentType,
    'content-length': plan.status === 206 ? plan.end - plan.start + 1 : size,
    'last-modified': updatedAt.toUTCString(),
    'x-content-type-options': 'nosniff',
    'content-security-policy': 'sandbox',
    ...(plan.status === 206 && { 'content-range': `bytes ${plan.start}-${plan.end}/${size}` }),
    ...(downloadAs !== undefined && {
      'content-disposition': `attachment; filename="${asciiName(downloadAs)}"; filename*=UTF-8''${percentEncode(downloadAs)}`,
    }),
  });
}

/** For clients that ignore `filename*`, such as curl. Clients disagree on escapes, so it has none (RFC 6266, appendix D). */
function asciiName(name: string): string {
  return name
    .normalize('NFD')
    .replaceAll(/\p{M}/gu, '')
    .replaceAll(/[^ -~]|["\\/]|%(?=[\da-fA-F]{2})/gu, '_');
}

/** RFC 8187 allows fewer characters than `encodeURIComponent()` leaves. */
function percentEncode(text: string): string {
  return Array.from(Buffer.from(text), (byte) => {
    const character = String.fromCharCode(byte);
    return /[\w.-]/.test(character)
      ? character
      : `%${byte.toString(16).toUpperCase().padStart(2, '0')}`;
  }).join('');
}
