/** Sends a stored file as an HTTP response, with conditional requests and ranges (RFC 9110). */
import { Readable } from 'node:stream';
import type { FastifyReply } from 'fastify';
import parseRange from 'range-parser';
import { ServiceError } from '../common/service-error.js';
import type { FileStore } from './file-store.js';
import type { FileInfo } from './file-table.js';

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
 */
export async function serveFile(
  files: FileStore,
  key: string,
  reply: FastifyReply,
  options: ServeFileOptions = {},
): Promise<void> {
  const { method, headers } = reply.request;
  for (let info = await files.stat(key); info !== undefined;) {
    const plan = planResponse(info, headers);
    if (method === 'HEAD' || plan.status === 304 || plan.status === 416) {
      await withHeaders(reply, info, plan, options).send(
        method === 'HEAD' && plan.status < 300 ? Readable.from([]) : undefined,
      );
      return;
    }
    const file = await files.get(
      key,
      plan.status === 206 ? { start: plan.start, end: plan.end } : {},
    );
    if (file?.sha256 === info.sha256 || (file !== undefined && plan.status === 200)) {
      await withHeaders(reply, file, plan, options).send(file.stream);
      return;
    }
    // The file was replaced or deleted between the two reads.
    info = file;
  }
  throw new ServiceError('NOT_FOUND', `The file "${key}" does not exist`);
}

function planResponse(
  { sha256, size }: FileInfo,
  headers: FastifyReply['request']['headers'],
): Plan {
  const etag = `"${sha256}"`;
  const known = (headers['if-none-match'] ?? '')
    .split(',')
    .map((tag) => tag.trim().replace(/^W\//, ''));
  if (known.includes(etag) || known.includes('*')) return { status: 304 };
  const { range, 'if-range': condition = etag } = headers;
  if (range === undefined || condition !== etag || !/^bytes=\d*-\d*$/.test(range) || size === 0)
    return { status: 200 };
  // A suffix that is longer than the file selects the whole file.
  const ranges = parseRange(
    size,
    range.replace(/(?<==-)\d+/, (length) => String(Math.min(Number(length), size))),
  );
  if (ranges === -1) return { status: 416 };
  const only = ranges === -2 ? undefined : ranges[0];
  return only === undefined ? { status: 200 } : { status: 206, ...only };
}

function withHeaders(
  reply: FastifyReply,
  { sha256, size, contentType, updatedAt }: FileInfo,
  plan: Plan,
  { downloadAs, cacheControl = 'private, no-cache' }: ServeFileOptions,
): FastifyReply {
  reply
    .status(plan.status)
    .headers({ etag: `"${sha256}"`, 'cache-control': cacheControl, 'accept-ranges': 'bytes' });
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
      'content-disposition': `attachment; filename*=UTF-8''${percentEncode(downloadAs)}`,
    }),
  });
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
