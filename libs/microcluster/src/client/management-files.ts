/** Reads the API token and the CA of a management server from files. */
import { createReadStream } from 'node:fs';
import { buffer } from 'node:stream/consumers';
import { InvalidValueError } from '../errors/invalid-value-error.js';
import { quoted } from '../protocol/operator-input/typed-word.js';
import { isBearerToken, type ManagementTarget } from './management-endpoint.js';

/** Far more than a token in UTF-16. */
const MAX_TOKEN_FILE_BYTES = 16 * 1024;
/** Several times the size of a system's CA bundle. */
const MAX_CA_FILE_BYTES = 4 * 1024 * 1024;

/** A {@link ManagementTarget} whose token and CA are in files. */
export interface ManagementTargetFiles extends Pick<ManagementTarget, 'url' | 'fingerprint'> {
  /** UTF-8, or UTF-16 with a byte order mark. Surrounding white space is ignored. */
  readonly apiTokenFile: string;
  /** PEM or DER. */
  readonly caFile?: string | undefined;
}

/**
 * Reads each file once, so a file can be a pipe.
 *
 * @throws InvalidValueError if a file is unreadable or has other content. The message never quotes the content.
 */
export async function readManagementTarget({
  apiTokenFile,
  caFile,
  ...target
}: ManagementTargetFiles): Promise<ManagementTarget> {
  const apiToken = await readApiToken(apiTokenFile);
  return { ...target, apiToken, ca: caFile === undefined ? undefined : await readCa(caFile) };
}

async function readApiToken(file: string): Promise<string> {
  const source = `The API token file ${quoted(file)}`;
  const { decodeText } = await import('../protocol/operator-input/decode-text.js');
  const token = decodeText(await read(file, source, MAX_TOKEN_FILE_BYTES), source).trim();
  if (isBearerToken(token)) return token;
  throw new InvalidValueError(
    `${source} ${token === '' ? 'is empty' : 'contains something other than a token'}; save only the standard output of "microctl api-tokens create" in it`,
  );
}

async function readCa(file: string): Promise<string> {
  const source = `The CA file ${quoted(file)}`;
  const { decodeKeyFile } = await import('../protocol/operator-input/key-file-text.js');
  const pem = decodeKeyFile(await read(file, source, MAX_CA_FILE_BYTES), source);
  if (pem.includes('-----BEGIN CERTIFICATE-----')) return pem;
  throw new InvalidValueError(`${source} contains no certificate; pass a PEM or DER certificate`);
}

async function read(file: string, source: string, maxBytes: number): Promise<Buffer> {
  // `end` is inclusive, so the stream has one byte too many if the file is too large.
  const bytes = await buffer(createReadStream(file, { end: maxBytes })).catch((cause: unknown) => {
    const message = `${source} cannot be read; check the path and your permissions`;
    throw new InvalidValueError(message, { cause });
  });
  if (bytes.length <= maxBytes) return bytes;
  throw new InvalidValueError(`${source} is larger than ${maxBytes} bytes; check the path`);
}
