/** Delivers all bytes of an upload, or fails. A stream that has lost some bytes would otherwise just end. */
import type { IncomingMessage } from 'node:http';
import { Readable } from 'node:stream';
import { UnsupportedMediaTypeException } from '@nestjs/common';
import { describeFailure, ServiceError } from '../common/service-error.js';

/** Bytes, text that is stored as UTF-8, or a stream of either. */
export type FileContent = Uint8Array | string | AsyncIterable<Uint8Array | string>;

/** The streams and generators that an upload has started to read. A retried transaction passes them again. */
const started = new WeakSet<object>();

/** Keeps a stream's data and error until it is read. */
export function hold(content: FileContent): void {
  if (content instanceof Readable) content.on('error', () => undefined).pause();
}

/** Closes a stream that was not read to its end. A request stays open, because its client must get the response. */
export function discard(content: FileContent): void {
  if (content instanceof Readable && !isRequest(content)) content.destroy();
}

/** The `Content-Length` of a request. */
export function declaredSize(content: FileContent): number | undefined {
  const length = isRequest(content) ? content.headers['content-length'] : undefined;
  return length === undefined ? undefined : Number(length);
}

/** @param expected the size, if it is known. It shows that a stream is whole even though other code has read from it. */
export async function* bytesOf(
  content: FileContent,
  expected: number | undefined,
): AsyncGenerator<Buffer> {
  if (isRequest(content)) requirePlainBody(content);
  const source = Object(content);
  const wasRead = hasOtherReader(content);
  if (started.has(source) || (wasRead && expected === undefined)) throw alreadyRead(content);
  if (content instanceof Readable || typeof source.next === 'function') started.add(source);
  let size = 0;
  for await (const piece of piecesOf(content)) {
    const bytes = toBytes(piece, source.readableEncoding);
    size += bytes.length;
    yield bytes;
  }
  // @fastify/multipart ends a file's stream normally when the file exceeds that plugin's limit.
  if (source.truncated === true) {
    throw new ServiceError(
      'TOO_LARGE',
      `The upload was cut off after ${size} bytes; raise limits.fileSize of the multipart parser`,
    );
  }
  if (size === (expected ?? size)) return;
  if (wasRead) throw alreadyRead(content);
  throw invalid(`The upload has ${size} bytes instead of ${expected}; upload the file again`);
}

/** Also recognizes the requests of HTTP/2 and of `inject()`, which have other classes. */
function isRequest(content: FileContent): content is IncomingMessage {
  return (
    content instanceof Readable &&
    'httpVersion' in content &&
    typeof Object(content).method === 'string'
  );
}

function requirePlainBody({ headers }: IncomingMessage): void {
  const coding = [headers['content-encoding'], headers['transfer-encoding']]
    .flatMap((list) => list?.toLowerCase().match(/[^\s,]+/g) ?? [])
    .find((name) => name !== 'identity' && name !== 'chunked');
  if (coding !== undefined) {
    throw new UnsupportedMediaTypeException(
      `The upload is encoded with ${coding}; send the file without that encoding`,
    );
  }
  if (/^multipart\/form-data\b/i.test(headers['content-type'] ?? '')) {
    throw new UnsupportedMediaTypeException(
      'The upload is a multipart form; send the file itself as the body, as curl --data-binary does',
    );
  }
  if (headers['content-range'] !== undefined)
    throw invalid('An upload cannot be resumed; send the whole file without Content-Range');
}

function hasOtherReader(content: FileContent): boolean {
  if (content instanceof Readable)
    return content.readableDidRead || content.listenerCount('readable') > 0;
  return content instanceof ReadableStream && Readable.isDisturbed(Object(content));
}

async function* piecesOf(content: FileContent): AsyncGenerator<unknown> {
  if (!(content instanceof Readable)) {
    yield* Symbol.asyncIterator in Object(content)
      ? (content as AsyncIterable<unknown>)
      : [content];
    return;
  }
  try {
    yield* content.iterator({ destroyOnReturn: false });
  } catch (error) {
    // Distinguish the client's errors, because Nest logs any error other than an HttpException as a fault of the server.
    const isFromClient = isRequest(content) || 'truncated' in content;
    if (!isFromClient && Object(error).code !== 'ERR_STREAM_PREMATURE_CLOSE') throw error;
    throw invalid(
      `The upload ended early (${describeFailure(error)}); upload the file again`,
      error,
    );
  }
}

/** @param encoding set if the stream decodes its bytes. UTF-8 is reversible unless it has replaced invalid bytes. */
function toBytes(piece: unknown, encoding: string | null | undefined): Buffer {
  if (piece instanceof Uint8Array)
    return Buffer.from(piece.buffer, piece.byteOffset, piece.byteLength);
  if (typeof piece !== 'string')
    throw invalid('The content of a file must be a buffer, a string, or a stream of those');
  if (encoding && (!/^utf-?8$/i.test(encoding) || piece.includes('\uFFFD'))) {
    throw invalid(
      `The stream decodes its bytes as ${encoding}, which changes them. Remove its encoding, or pass Readable.from(stream) to store the decoded text`,
    );
  }
  return Buffer.from(piece);
}

function alreadyRead(content: FileContent): Error {
  if (!isRequest(content)) {
    return invalid(
      'The stream has already been read. Pass a new stream or a buffer, or pass the size of what remains',
    );
  }
  return new UnsupportedMediaTypeException(
    'The body has already been read, usually by the parser of its Content-Type. Send another type, or give the route a parser that leaves the body unread, with addContentTypeParser()',
  );
}

function invalid(message: string, cause?: unknown): ServiceError {
  return new ServiceError('INVALID_ARGUMENT', message, cause);
}
