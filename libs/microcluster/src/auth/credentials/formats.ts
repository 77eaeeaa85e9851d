/** The text of each kind of credential. The prefix tells people and secret scanners what they have found. */
import { createHash, randomBytes } from 'node:crypto';

export const PREFIXES = {
  apiToken: 'mcapi_',
  session: 'mcsession_',
  loginCode: 'mclogin_',
  handOver: 'mchandover_',
  ticket: 'mcticket_',
} as const;

const SECRET_BYTES = 32;
const API_TOKEN = /^mcapi_[0-9a-f]{16}_[0-9a-f]{64}$/;
const ONE_TIME_SECRET = /^mc[a-z]+_([\w-]{1,340})\.[\w-]{43}$/;
/** White space and zero-width characters, which terminals and mail programs add when they wrap a line. */
const INVISIBLE = /[\s\p{Cf}]+/gu;

/** The public ID of a session or an API token. */
export function newId(): string {
  return randomBytes(8).toString('hex');
}

export function isId(text: string): boolean {
  return /^[0-9a-f]{16}$/.test(text);
}

/** A fast hash is enough, because every secret has 256 random bits. */
export function hashOf(secret: string): string {
  return createHash('sha256').update(secret).digest('hex');
}

export function newApiToken(id: string): string {
  return `${PREFIXES.apiToken}${id}_${randomBytes(SECRET_BYTES).toString('hex')}`;
}

export function isApiToken(text: string): boolean {
  return API_TOKEN.test(text);
}

/** @param token has passed {@link isApiToken} */
export function idOfApiToken(token: string): string {
  return token.slice(PREFIXES.apiToken.length, token.lastIndexOf('_'));
}

/** A login code or a download ticket. It names the member that can redeem it. */
export function newOneTimeSecret(prefix: string, member: string): string {
  const name = Buffer.from(member).toString('base64url');
  return `${prefix}${name}.${randomBytes(SECRET_BYTES).toString('base64url')}`;
}

/** The member that a one-time secret names; `undefined` if the text is not such a secret. */
export function issuerOf(prefix: string, text: string): string | undefined {
  const name = text.startsWith(prefix) ? ONE_TIME_SECRET.exec(text)?.[1] : undefined;
  return name === undefined ? undefined : Buffer.from(name, 'base64url').toString();
}

export function linkTo(managementUrl: string, code: string): string {
  return `${managementUrl}#code=${code}`;
}

/** Extracts the code from a pasted code or link, without the quotes or punctuation around it. */
export function pastedCode(text: string): string {
  const code = text.replace(INVISIBLE, '').split('#code=').at(-1) ?? '';
  const word = /[\w-]+(?:\.[\w-]+)?/.exec(code)?.[0] ?? '';
  // A login code has a fixed end, so the lines that were copied with it can be cut off.
  return /^mclogin_[\w-]+\.[\w-]{43}/.exec(word)?.[0] ?? word;
}

/** The token of an `Authorization` header, if it is one of ours. Any other belongs to the application. */
export function bearerToken(authorization: string | undefined): string | undefined {
  const token = /^Bearer +(\S+)$/i.exec(authorization ?? '')?.[1];
  return Object.values(PREFIXES).some((prefix) => token?.startsWith(prefix)) ? token : undefined;
}

/** Keeps a secret out of the audit log if an operator has passed it in place of a name or an ID. */
export function auditable(text: string): string {
  const hasPrefix = Object.values(PREFIXES).some((prefix) => text.includes(prefix));
  // A name can have a prefix too, but not the random part of a secret.
  return hasPrefix && /\.[\w-]{43}|[0-9a-f]{64}/.test(text) ? '(a secret)' : text;
}
