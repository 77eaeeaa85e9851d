/**
 * Resolves where an S3 bucket is and which credentials to use, from options and the environment. The daemon and
 * `microctl` share it. Its errors quote no URL and no credential, because a secret may have been pasted into either.
 */
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { InvalidValueError } from '../errors/invalid-value-error.js';
import { decodeText } from '../protocol/operator-input/decode-text.js';
import { literalFault, localPathFault } from '../protocol/operator-input/destination-fault.js';
import { quoted } from '../protocol/operator-input/typed-word.js';
import { readSettings, variableIn, type Environment } from './read-settings.js';
import type { S3Connection, S3Credentials } from './s3-options.js';

const DEFAULT_REGION = 'us-east-1';
const S3_URL = /^s3:\/\/([a-z0-9][\w.-]{1,254})(?:\/(.*))?$/i;
/** Printable ASCII without spaces and quotes. Anything else would be rejected, and quoted, by the HTTP client. */
const CREDENTIAL = /^[!#-&(-~]+$/;

/** A bucket and a key or prefix in it, and how to reach them. */
export interface S3Location {
  readonly bucket: string;
  /** Without a leading or trailing slash. Empty for the whole bucket. */
  readonly key: string;
  /** Without a trailing slash. `undefined` selects Amazon S3. */
  readonly endpoint: string | undefined;
  readonly addressingStyle?: S3Connection['addressingStyle'];
  readonly region: string;
  readonly requestTimeoutMs: number;
  /** An absolute path, if the credentials come from a file. */
  readonly credentialsFile: string | undefined;
  /** Reads the file on each call, so that rotated credentials need no restart. A function also cannot be logged. */
  readonly credentials: () => Promise<S3Credentials>;
}

export function isS3Url(text: string): boolean {
  return /^s3:/i.test(text);
}

/** The `s3://` URL of a location. */
export function s3UrlOf({ bucket, key }: Pick<S3Location, 'bucket' | 'key'>): string {
  return key === '' ? `s3://${bucket}` : `s3://${bucket}/${key}`;
}

/**
 * Each field comes from `options`, else from our own variable, else from the standard AWS variable.
 *
 * @throws InvalidValueError that names the setting and its expected value
 */
export function parseS3Location(
  url: string,
  options: S3Connection,
  environment: Environment,
): S3Location {
  const own = readSettings('backups.s3.', options, environment);
  const endpoint = s3EndpointOf(options, environment);
  return {
    ...parseS3Url(url),
    endpoint,
    addressingStyle: parseAddressingStyle(own.addressingStyle, endpoint),
    region: s3RegionOf(options, environment) ?? DEFAULT_REGION,
    requestTimeoutMs: own.requestTimeoutMs,
    ...credentialSource({ ...options, ...own }, environment),
  };
}

/**
 * Like {@link parseS3Location}, for a URL at which backups will be stored. It also rejects a prefix that is probably a
 * mistake. Reading accepts such a prefix, because earlier releases have stored backups under it.
 */
export function parseS3Destination(
  url: string,
  options: S3Connection,
  environment: Environment,
): S3Location {
  const queryFault = /\?\w+=/.test(url)
    ? 'has a query; remove it, and set the endpoint and the region separately'
    : undefined;
  rejectFault('The S3 URL', literalFault(url) ?? queryFault);
  return parseS3Location(url, options, environment);
}

function rejectFault(setting: string, fault: string | undefined): void {
  if (fault !== undefined) throw new InvalidValueError(`${setting} ${fault}`);
}

/** The endpoint that the options or the environment name. */
export function s3EndpointOf(options: S3Connection, environment: Environment): string | undefined {
  const endpoint =
    readSettings('backups.s3.', options, environment).endpoint ??
    variableIn(environment, 'AWS_ENDPOINT_URL_S3', 'AWS_ENDPOINT_URL');
  return endpoint === undefined ? undefined : parseEndpoint(endpoint);
}

/** The region that the options or the environment name. */
export function s3RegionOf(options: S3Connection, environment: Environment): string | undefined {
  const region =
    readSettings('backups.s3.', options, environment).region ??
    variableIn(environment, 'AWS_REGION', 'AWS_DEFAULT_REGION');
  return region === undefined ? undefined : parseRegion(region);
}

/** Whether the options or the environment name credentials, even invalid ones. */
export function hasS3Credentials(options: S3Connection, environment: Environment): boolean {
  const named =
    options.credentials ??
    readSettings('backups.s3.', options, environment).credentialsFile ??
    variableIn(environment, 'AWS_SHARED_CREDENTIALS_FILE');
  return named !== undefined || Object.keys(credentialsIn(environment)).length > 0;
}

/** @throws InvalidValueError if `url` is not `s3://BUCKET` or `s3://BUCKET/KEY` */
export function parseS3Url(url: string): Pick<S3Location, 'bucket' | 'key'> {
  const [, bucket, rest = ''] = S3_URL.exec(url) ?? [];
  const segments = rest.split('/').filter((segment) => segment !== '');
  // Reject dot segments, which an HTTP client would resolve to another key.
  if (bucket === undefined || segments.some((segment) => /^\.\.?$|\p{Cc}/u.test(segment))) {
    throw new InvalidValueError(
      'Invalid S3 URL; write it as s3://BUCKET/PREFIX, without quotes, and set the endpoint and the credentials separately',
    );
  }
  return { bucket, key: segments.join('/') };
}

function parseEndpoint(text: string): string {
  rejectFault('The S3 endpoint', literalFault(text));
  const url = URL.canParse(text) ? new URL(text) : undefined;
  const extras = [url?.username, url?.password, url?.search, url?.hash];
  if (url === undefined || !/^https?:$/.test(url.protocol) || extras.some(Boolean)) {
    throw new InvalidValueError(
      'Invalid S3 endpoint; write it as https://HOST or https://HOST:PORT, without quotes or credentials',
    );
  }
  return url.href.replace(/(?<!\/)\/+$/, '');
}

function parseAddressingStyle(
  text: string | undefined,
  endpoint: string | undefined,
): S3Connection['addressingStyle'] {
  if (text === undefined || text === 'path') return text;
  if (text !== 'virtual') {
    throw new InvalidValueError(
      'Invalid S3 addressing style; write path or virtual, without quotes',
    );
  }
  if (endpoint === undefined || !/^\[|^[\d.]+$/.test(new URL(endpoint).hostname)) return text;
  throw new InvalidValueError(
    'The S3 addressing style virtual needs an endpoint with a host name; use path for an IP address',
  );
}

function parseRegion(text: string): string {
  if (/^[\w-]{1,32}$/.test(text)) return text;
  throw new InvalidValueError('Invalid S3 region; write it like eu-central-1, without quotes');
}

function credentialSource(
  options: S3Connection,
  environment: Environment,
): Pick<S3Location, 'credentials' | 'credentialsFile'> {
  const fixed = (credentials: Partial<S3Credentials>, source: string) => {
    const checked = checkCredentials(credentials, source);
    return { credentialsFile: undefined, credentials: () => Promise.resolve(checked) };
  };
  const inFile = (file: string) => {
    if (!existsSync(file)) rejectFault('The path of the S3 credentials file', localPathFault(file));
    const credentialsFile = path.resolve(file);
    const profile = variableIn(environment, 'AWS_PROFILE') ?? 'default';
    return { credentialsFile, credentials: () => readCredentials(credentialsFile, profile) };
  };
  if (options.credentials !== undefined) return fixed(options.credentials, 'the options');
  if (options.credentialsFile !== undefined) return inFile(options.credentialsFile);
  const inEnvironment = credentialsIn(environment);
  if (Object.keys(inEnvironment).length > 0) return fixed(inEnvironment, 'the environment');
  const sharedFile = variableIn(environment, 'AWS_SHARED_CREDENTIALS_FILE');
  if (sharedFile !== undefined) return inFile(sharedFile);
  throw new InvalidValueError(
    'S3 needs credentials; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or set MICROCLUSTER_BACKUP_S3_CREDENTIALS_FILE to a file that contains them',
  );
}

function credentialsIn(variables: Environment): Partial<S3Credentials> {
  const accessKeyId = variableIn(variables, 'AWS_ACCESS_KEY_ID');
  const secretAccessKey = variableIn(variables, 'AWS_SECRET_ACCESS_KEY');
  const sessionToken = variableIn(variables, 'AWS_SESSION_TOKEN');
  return {
    ...(accessKeyId !== undefined && { accessKeyId }),
    ...(secretAccessKey !== undefined && { secretAccessKey }),
    ...(sessionToken !== undefined && { sessionToken }),
  };
}

function checkCredentials(credentials: Partial<S3Credentials>, source: string): S3Credentials {
  const { accessKeyId, secretAccessKey, sessionToken } = credentials;
  if (!accessKeyId || !secretAccessKey) {
    throw new InvalidValueError(
      `The S3 credentials in ${source} are incomplete; set both AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY`,
    );
  }
  const values = [accessKeyId, secretAccessKey, ...(sessionToken ? [sessionToken] : [])];
  if (!values.every((value) => CREDENTIAL.test(value))) {
    throw new InvalidValueError(
      `The S3 credentials in ${source} contain quotes, white space or characters that are not ASCII; remove them`,
    );
  }
  return { accessKeyId, secretAccessKey, ...(sessionToken && { sessionToken }) };
}

/** Reads an AWS shared credentials file, or an environment file, which has the same keys and no sections. */
async function readCredentials(file: string, profile: string): Promise<S3Credentials> {
  const variables: Record<string, string> = {};
  let section = profile;
  for (const line of decodeText(await readFile(file), file).split(/\r\n?|\n/)) {
    section = /^\s*\[(?:profile )?(.+)\]/.exec(line)?.[1]?.trim() ?? section;
    const [, name, value = ''] = /^\s*(?:export )?(aws_\w+)\s*=(.*)$/i.exec(line) ?? [];
    if (name === undefined || section !== profile) continue;
    variables[name.toUpperCase()] = value.trim().replace(/^(["'])(.*)\1$/, '$2');
  }
  return checkCredentials(credentialsIn(variables), `${file} (profile ${quoted(profile)})`);
}
