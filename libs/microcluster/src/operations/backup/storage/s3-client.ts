/** Sends signed requests to one bucket. Every request is idempotent, has a deadline, and has a bounded response. */
import { createHash } from 'node:crypto';
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { clearTimeout, currentDate, setTimeout, sleep } from '@microcluster/dqlite/internal/timers';
import { AwsV4Signer } from 'aws4fetch';
import { XMLParser } from 'fast-xml-parser';
import { z } from 'zod';
import { causesOf, errorMessage, stringProperty } from '../../../errors/causes.js';
import { quoted } from '../../../protocol/operator-input/typed-word.js';
import type { S3Credentials } from '../../../settings/s3-options.js';
import { s3UrlOf, type S3Location } from '../../../settings/s3-settings.js';
import {
  connectionAdvice,
  rejectionAdvice,
  withEndpointAdvice,
  WRONG_PORT,
  type S3Action,
} from './s3-advice.js';

/** The size of an uploaded part and of a downloaded range. S3 allows 10,000 parts, which makes 78 GiB. */
export const PART_BYTES = 8 * 1024 * 1024;
/** The delays before the second, third and fourth attempt. */
const RETRY_DELAYS_MS = [250, 1_000, 4_000];
/** Errors that have a status below 500, but may not occur again. */
const TRANSIENT_CODES = new Set([
  'RequestTimeout',
  'InternalError',
  'SlowDown',
  'BadDigest',
  'XAmzContentSHA256Mismatch',
]);

/** Enough for the message of a proxy's error page. */
const HEAD_BYTES = 1_024;
export const NOT_S3 = `the response is not from an S3 server; ${WRONG_PORT}`;

/** Keeps keys and tokens exact. Despite its name, `htmlEntities` is needed for numeric references such as `&#34;`. */
const parser = new XMLParser({
  parseTagValue: false,
  trimValues: false,
  htmlEntities: true,
  ignorePiTags: true,
  isArray: (name) => name === 'Contents' || name === 'Upload',
});
const element = z.string().default('');
/** The name of a response's root element, and the children that we read. */
const documentSchema = z.object({
  root: z.string(),
  Code: element,
  Message: element,
  Region: element,
  UploadId: element,
  IsTruncated: element,
  NextContinuationToken: element,
  Contents: z.array(z.object({ Key: element, Size: element })).default([]),
  Upload: z.array(z.object({ Key: element, UploadId: element })).default([]),
});
type S3Document = z.infer<typeof documentSchema>;

export interface S3Request {
  readonly action: S3Action;
  readonly method: 'GET' | 'PUT' | 'POST' | 'DELETE';
  /** The object. A request without one addresses the bucket. */
  readonly key?: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly headers?: Readonly<Record<string, string>>;
  /** The header `Range`. It is not signed, because proxies may change it. */
  readonly range?: string;
  readonly body?: Buffer;
}

export interface S3Response {
  readonly status: number;
  readonly headers: Headers;
  readonly body: Buffer;
}

/** A failed request. It has no cause, and nothing of the server's message, because servers echo credentials. */
export class S3Error extends Error {
  override readonly name = 'S3Error';

  /**
   * @param status 0 if there was no complete response
   * @param code the server's error code, such as `NoSuchKey`; empty if it sent none
   */
  constructor(
    message: string,
    readonly status: number,
    readonly code: string,
  ) {
    super(message);
  }

  get isTransient(): boolean {
    return (
      [0, 408, 429].includes(this.status) || this.status >= 500 || TRANSIENT_CODES.has(this.code)
    );
  }
}

export class S3Client {
  constructor(private readonly location: S3Location) {}

  /** @throws S3Error after the last attempt; the abort reason of `signal` */
  async send(request: S3Request, signal: AbortSignal): Promise<S3Response> {
    for (const delayMs of RETRY_DELAYS_MS) {
      try {
        return await this.attempt(request, signal);
      } catch (error) {
        if (!(error instanceof S3Error && error.isTransient)) throw error;
        await sleep(delayMs, { signal }).catch(() => signal.throwIfAborted());
      }
    }
    return this.attempt(request, signal);
  }

  /** The error for a response that is not what `request` expects. */
  failure({ action, key }: S3Request, problem: string, status = 200, code = ''): S3Error {
    const { location } = this;
    const target = s3UrlOf({ ...location, key: key ?? location.key });
    const { origin } = new URL(bucketUrl(location));
    const message = `Cannot ${action} ${target} at ${origin}: ${withEndpointAdvice(location, action, problem)}`;
    return new S3Error(message, status, code);
  }

  private async attempt(request: S3Request, signal: AbortSignal): Promise<S3Response> {
    const credentials = await this.location.credentials();
    const response = await this.exchange(request, credentials, signal);
    const { status, headers, body } = response;
    const head = body.toString('utf8', 0, HEAD_BYTES);
    const isSuccess = status >= 200 && status < 300;
    // A web console responds to any path with its page.
    if (isSuccess && /^\s*<(?:!doctype )?html/i.test(head)) throw this.failure(request, NOT_S3);
    // Inspect the body of a POST, because completing an upload can fail after the server has sent the status 200.
    if (isSuccess && request.method !== 'POST') return response;
    const xml = parseXml(body);
    if (isSuccess && xml?.root !== 'Error') return response;
    const code = repeatable(xml?.Code, /^[A-Za-z][A-Za-z0-9.]{0,63}$/, credentials) ?? '';
    const message = code === '' ? head : (xml?.Message ?? '');
    const named =
      headers.get('x-amz-bucket-region') ?? (xml?.Region || /expecting '(.*?)'/.exec(message)?.[1]);
    const advice = rejectionAdvice(this.location, {
      action: request.action,
      status,
      code,
      message,
      region: repeatable(named, /^[\w-]{1,32}$/, credentials),
      redirect: headers.get('location'),
    });
    const problem = `the server responded with ${`${status} ${code}`.trim()}; ${advice}`;
    throw this.failure(request, problem, status, code);
  }

  private async exchange(
    request: S3Request,
    credentials: S3Credentials,
    signal: AbortSignal,
  ): Promise<S3Response> {
    const { method, range, body } = request;
    const url = requestUrl(this.location, request);
    const { headers } = await new AwsV4Signer({
      ...credentials,
      service: 's3',
      region: this.location.region,
      datetime: currentDate()
        .toISOString()
        .replaceAll(/[:-]|\.\d+/g, ''),
      method,
      url,
      headers: { ...request.headers, ...checksumHeaders(body) },
      // Ceph rejects a `Content-Type` that is not signed.
      allHeaders: true,
    }).sign();
    if (range !== undefined) headers.set('range', range);
    const { requestTimeoutMs } = this.location;
    const deadline = new AbortController();
    const timer = setTimeout(() => deadline.abort(), requestTimeoutMs);
    try {
      const response = await fetch(url, {
        method,
        headers,
        ...(body !== undefined && { body }),
        // Follow no redirect, which would send the request to a host that the operator has not named.
        redirect: 'manual',
        signal: anySignal(signal, deadline.signal),
      });
      return { status: response.status, headers: response.headers, body: await bodyOf(response) };
    } catch (error) {
      signal.throwIfAborted();
      const problem = deadline.signal.aborted
        ? `no complete response within ${requestTimeoutMs} ms; check the endpoint and the network`
        : networkProblem(this.location, error);
      throw this.failure(request, problem, 0);
    } finally {
      clearTimeout(timer);
    }
  }
}

/** @returns `undefined` unless the body is a complete XML document */
export function parseXml(body: Buffer): S3Document | undefined {
  try {
    // Validate, because the parser alone accepts a truncated list.
    const parsed: Record<string, object> = parser.parse(body.toString().trim(), true);
    const [root, children] = Object.entries(parsed)[0] ?? [];
    return documentSchema.parse({ ...children, root });
  } catch {
    return undefined;
  }
}

/** Amazon's certificate does not cover a bucket name with dots, so by default such a bucket goes into the path. */
export function bucketUrl({
  bucket,
  endpoint,
  region,
  addressingStyle = endpoint === undefined && /^[a-z0-9-]+$/.test(bucket) ? 'virtual' : 'path',
}: Pick<S3Location, 'bucket' | 'endpoint' | 'region' | 'addressingStyle'>): string {
  const server =
    endpoint ?? `https://s3.${region}.amazonaws.com${region.startsWith('cn-') ? '.cn' : ''}`;
  return addressingStyle === 'path'
    ? `${server}/${bucket}`
    : server.replace('://', `://${bucket}.`);
}

function requestUrl(location: S3Location, { key = '', query = {} }: S3Request): string {
  const path = key === '' ? '' : `/${key.split('/').map(encode).join('/')}`;
  const search = Object.entries(query).map(([name, value]) => `${name}=${encode(value)}`);
  return `${bucketUrl(location)}${path}${search.length > 0 ? '?' : ''}${search.join('&')}`;
}

/** Encodes as the signature does, so that every server derives the same canonical request. */
function encode(text: string): string {
  return encodeURIComponent(text).replaceAll(
    /[!'()*]/g,
    (character) => `%${character.charCodeAt(0).toString(16).toUpperCase()}`,
  );
}

/** The server rejects a body that does not match. Buckets with object lock require the MD5. */
function checksumHeaders(body: Buffer | undefined): Record<string, string> {
  const sha256 = createHash('sha256').update(body ?? '');
  return {
    'x-amz-content-sha256': sha256.digest('hex'),
    ...(body !== undefined && { 'content-md5': createHash('md5').update(body).digest('base64') }),
  };
}

async function bodyOf({ body }: Response): Promise<Buffer> {
  const chunks: Uint8Array[] = [];
  let length = 0;
  for await (const chunk of body ?? []) {
    chunks.push(chunk);
    length += chunk.byteLength;
    if (length > PART_BYTES) throw new Error(`the response is larger than ${PART_BYTES} bytes`);
  }
  return Buffer.concat(chunks);
}

/** `fetch` reports every failure as "fetch failed", with the reason as its cause. */
function networkProblem(location: S3Location, error: unknown): string {
  const cause = [...causesOf(error)].at(-1);
  const first: unknown = cause instanceof AggregateError ? cause.errors[0] : cause;
  // OpenSSL's `reason` is its message without the source file and the line.
  const problem = stringProperty(first, 'reason') ?? errorMessage(first);
  return `${quoted(problem.trim()).slice(1, -1)}; ${connectionAdvice(location, first)}`;
}

/** A word from the server, if an error may repeat it. A short credential can be part of a word by chance. */
function repeatable(
  word: string | undefined,
  format: RegExp,
  { accessKeyId, secretAccessKey, sessionToken = '' }: S3Credentials,
): string | undefined {
  if (word === undefined || !format.test(word)) return undefined;
  const hasCredential = [accessKeyId, secretAccessKey, sessionToken].some((credential) =>
    credential.length < 8 ? word === credential : word.includes(credential),
  );
  return hasCredential ? undefined : word;
}
