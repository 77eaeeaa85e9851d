/** The wire formats of login links, sessions, API tokens and download tickets (protocol.md, "Credentials"). */
import { z } from 'zod';

export const LOGIN_LINKS_PATH = '/core/control/login-links';
export const SESSIONS_PATH = '/core/1.0/sessions';
export const API_TOKENS_PATH = '/core/1.0/api-tokens';
export const TICKETS_PATH = '/core/1.0/tickets';

/** The longest explicit lifetime of an API token: 100 years. */
const MAX_LIFETIME_SECONDS = 100 * 365 * 86_400;

export const text = z.string({ error: 'must be a string' });
const time = z.iso.datetime();
export const scopesSchema = z
  .array(text.max(100, 'must have at most 100 characters'), {
    error: 'must be a list of scopes or presets, such as ["viewer"]',
  })
  .min(1, 'must name at least one scope or preset, such as "viewer"')
  .max(64, 'must have at most 64 entries');

/** An unknown field is rejected, because it could be a misspelled limit. */
export function onlyFields<Shape extends z.ZodRawShape>(shape: Shape) {
  const error = `must be an object with only the fields ${Object.keys(shape).join(', ')}`;
  return z.strictObject(shape, { error });
}

/** Body of `POST /core/control/login-links`. */
export const loginLinkRequestSchema = onlyFields({
  /** The name under which the session appears in lists and in the audit log. */
  name: text
    .trim()
    .regex(/^[^\p{C}\p{Zl}\p{Zp}]{1,100}$/u, 'must have 1 to 100 printable characters'),
  scopes: scopesSchema,
});
export type LoginLinkRequest = z.output<typeof loginLinkRequestSchema>;

export const loginLinkSchema = z.object({
  url: z.string(),
  code: z.string(),
  expires_at: time,
  /** The SHA-256 of the management server's certificate, or `null` if the server does not use TLS. */
  fingerprint: z.string().nullable(),
});
export type LoginLink = z.output<typeof loginLinkSchema>;

/** Body of `POST /core/1.0/sessions`, for a link. */
export const loginRequestSchema = z.object({
  /** A login code, a hand-over code, or a link that contains one. */
  code: text,
  /** One of the `renewals` of a hand-over code. */
  renewal: text.optional(),
});

/** A session, or any other caller of `GET /core/1.0/sessions/current`. */
export const sessionSchema = z.object({
  id: z.string().nullable(),
  name: z.string(),
  kind: z.enum(['session', 'api-token', 'application', 'local', 'member', 'anonymous']),
  /** Presets are expanded. */
  scopes: z.array(z.string()),
  /** The scopes and presets as they were granted. */
  granted: z.array(z.string()),
  /** The member that signed the session. For other callers, the member that responds. */
  member: z.string(),
  expires_at: time.nullable(),
  /** Set if a built-in user has started the session with a password. */
  is_user: z.literal(true).optional(),
});
export type Session = z.output<typeof sessionSchema>;

export const loginSchema = z.object({
  token: z.string(),
  session: sessionSchema,
  /** After a login with a password. Send it with the next one. */
  device_token: z.string().optional(),
});
export type Login = z.output<typeof loginSchema>;

export const sessionRevocationSchema = z.object({
  /** If `false`, the revocation is not in the database yet, and a member that is cut off still accepts the session. */
  replicated: z.boolean(),
});
export type SessionRevocation = z.output<typeof sessionRevocationSchema>;

/** By how much each renewal extends a hand-over code. */
export const HAND_OVER_RENEWAL_MS = 5 * 60_000;

/** A link that continues the caller's session on another member. */
export const handOverSchema = z.object({
  member: z.string(),
  url: z.string(),
  expires_at: time,
  /** Secrets that postpone the expiry: the first by five minutes, the second by ten, and so on. */
  renewals: z.array(z.string()),
});
export type HandOver = z.output<typeof handOverSchema>;

/** Body of `POST /core/1.0/api-tokens`. */
export const apiTokenRequestSchema = onlyFields({
  name: text.regex(
    /^[A-Za-z0-9][\w.-]{0,63}$/,
    'must have 1 to 64 letters, digits, dots, hyphens or underscores, and start with a letter or a digit',
  ),
  scopes: scopesSchema,
  /** With 0, the token never expires. Default: until the caller's own credential expires, unless the caller is a user. */
  expires_in_seconds: z
    .int({ error: 'must be a whole number of seconds' })
    .min(0, 'must not be negative')
    .max(MAX_LIFETIME_SECONDS, 'must be at most 100 years; use 0 for a token that never expires')
    .nullish(),
});
export type ApiTokenRequest = z.output<typeof apiTokenRequestSchema>;

export const apiTokenSchema = z.object({
  id: z.string(),
  name: z.string(),
  scopes: z.array(z.string()),
  created_at: time,
  created_by: z.string(),
  expires_at: time.nullable(),
  /** Updated at most once an hour. */
  last_used_at: time.nullable(),
});
export type ApiToken = z.output<typeof apiTokenSchema>;

export const createdApiTokenSchema = apiTokenSchema.extend({
  /** The secret. No later response contains it. */
  token: z.string(),
  /** Set if the token expires only because the caller's credential does. Show it to the user. */
  warning: z.string().nullable(),
});
export type CreatedApiToken = z.output<typeof createdApiTokenSchema>;

/** Body of `POST /core/1.0/tickets`. */
export const ticketRequestSchema = z.object({
  /** The path to download, with its query if it has one. */
  path: text
    .max(4096, 'must have at most 4096 characters')
    .regex(/^\/core\/[^\s#]*$/, 'must be a percent-encoded path that starts with /core/'),
});

export const ticketSchema = z.object({ ticket: z.string() });
export type DownloadTicket = z.output<typeof ticketSchema>;
