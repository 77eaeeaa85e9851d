/**
 * Finds the cause of a failed S3 request. The console and `microctl` both show the advice, so it names settings in
 * plain words. A server's message helps to choose the advice, but never becomes part of it.
 */
import { stringProperty } from '../../../errors/causes.js';
import type { S3Location } from '../../../settings/s3-settings.js';

/** What a request does, as error messages say it, and the permission that it needs. */
const PERMISSIONS = {
  list: 's3:ListBucket',
  download: 's3:GetObject',
  upload: 's3:PutObject',
  delete: 's3:DeleteObject',
  'list the uploads in': 's3:ListBucketMultipartUploads',
  'abort the upload of': 's3:AbortMultipartUpload',
};
export type S3Action = keyof typeof PERMISSIONS;

export const WRONG_PORT =
  'check the endpoint, which needs the port of the S3 API, not that of a web console';
const WRONG_KEY = 'check the access key and its secret';
const WRONG_REGION = "set the bucket's region";
const NEEDS_TLS = 'begin the endpoint with https://';
const REMOVE_BUCKET = 'remove the bucket from the endpoint, which names only the server';

const LOCKED = /object ?lock|\bWORM\b|legal hold|retention ?(?:policy|period)|immutab/i;
const FULL =
  /quota|Storage(?:Full|Limit)|Insufficient(?:Storage|Capacity)|cap.exceeded|no space left/i;

const ADVICE_BY_CODE = new Map([
  ['InvalidAccessKeyId', WRONG_KEY],
  ['SignatureDoesNotMatch', WRONG_KEY],
  ['ExpiredToken', 'renew the credentials'],
  ['InvalidToken', 'renew the credentials'],
  ['NoSuchBucket', 'check the name of the bucket, or create it'],
  ['RequestTimeTooSkewed', "correct this machine's clock"],
]);

export interface Rejection {
  readonly action: S3Action;
  readonly status: number;
  /** Empty if the server sent none. */
  readonly code: string;
  /** The server's message, or the beginning of a body that is not an S3 error. */
  readonly message: string;
  /** The bucket's region, if the server has named one. */
  readonly region: string | undefined;
  /** The target of a redirect. */
  readonly redirect: string | null;
}

export function rejectionAdvice(location: S3Location, rejection: Rejection): string {
  const { action, status, code, message, region, redirect } = rejection;
  // Servers share no code for a lock or a quota, and several report them as AccessDenied. Ignore the resource's name.
  const words = message
    .split(/\s+/)
    .filter((word) => !/[:/]./.test(word) && !word.includes(location.bucket));
  const text = code === '' ? '' : `${code} ${words.join(' ')}`;
  if (action === 'delete' && LOCKED.test(text)) {
    return "the bucket's object lock protects it, so keep backups for longer than the lock's retention period, or use a bucket without one";
  }
  if (status === 507 || (status !== 429 && FULL.test(text))) {
    return 'the bucket is full, so raise the quota, free some space, or keep fewer backups';
  }
  if (/^(?:AccessDenied|Forbidden)$/.test(code)) {
    return `give the access key the permission ${PERMISSIONS[action]}`;
  }
  if (code === 'NoSuchKey') {
    // The server has taken a request for the bucket as one for an object.
    if (action.startsWith('list')) return REMOVE_BUCKET;
    return 'list the backups to find the name of an existing one';
  }
  const known = ADVICE_BY_CODE.get(code);
  if (known !== undefined) return known;
  if (region !== undefined && region !== location.region) {
    const endpoint = location.endpoint === undefined ? '' : ', and use the endpoint of that region';
    return `set the region to ${region}${endpoint}`;
  }
  const isRedirect = status >= 300 && status < 400;
  if (isRedirect && region !== undefined) return `use the endpoint of the region ${region}`;
  if (/Redirect|Region|LocationConstraint|AuthorizationHeaderMalformed/.test(code)) {
    return WRONG_REGION;
  }
  const asksForTls = redirect?.startsWith('https:') || /HTTP request.* HTTPS/i.test(message);
  if (asksForTls && location.endpoint?.startsWith('http:')) return NEEDS_TLS;
  if (isRedirect) return `check the endpoint and its port, and ${WRONG_REGION}`;
  if (status === 413) return 'let the server and its proxy accept requests of 8 MiB';
  if (status < 500 && status !== 429 && (code === '' || /API port/i.test(message)))
    return WRONG_PORT;
  return 'check the status and the log of the server';
}

/** @param error why there is no response */
export function connectionAdvice({ endpoint }: S3Location, error: unknown): string {
  const code = stringProperty(error, 'code') ?? '';
  const message = stringProperty(error, 'message') ?? '';
  if (/^(?:ENOTFOUND|EAI_)/.test(code)) {
    return `check ${endpoint === undefined ? 'the region' : "the endpoint's host name"} and the DNS settings of this machine`;
  }
  if (/^ERR_SSL_(?:WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG)$/.test(code)) {
    return 'this port has no TLS, so use the HTTPS port, or begin the endpoint with http://';
  }
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID') {
    return "use a host name of the server's certificate, and check the addressing style";
  }
  if (/^CERT_(?:HAS_EXPIRED|NOT_YET_VALID)$/.test(code)) {
    return "renew the server's certificate, or correct this machine's clock";
  }
  if (/certificate/.test(message)) return 'for a private CA, set NODE_EXTRA_CA_CERTS';
  if (/^(?:ECONNRESET|UND_ERR_SOCKET|HPE_)/.test(code) && endpoint?.startsWith('http:')) {
    return `check the endpoint's port, and ${NEEDS_TLS} if that port has TLS`;
  }
  return "check the endpoint's host and port, and that this machine can reach the server";
}

/**
 * Servers reject an endpoint that contains a bucket in many ways, so any failure of a first request may be due to it.
 * It is not rejected in advance, because a host may have the bucket's name, and a proxy may need a path.
 */
export function withEndpointAdvice(
  { endpoint, bucket }: S3Location,
  action: S3Action,
  problem: string,
): string {
  const isFirst = action === 'list' || action === 'download';
  if (endpoint === undefined || !isFirst || problem.includes(REMOVE_BUCKET)) return problem;
  const { hostname, pathname } = new URL(endpoint);
  if (pathname === '/' && !hostname.startsWith(`${bucket}.`)) return problem;
  const part = pathname === '/' ? 'host name' : 'path';
  return `${problem}. If the endpoint's ${part} includes a bucket, first ${REMOVE_BUCKET}`;
}
