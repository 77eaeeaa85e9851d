/** The wire formats of the built-in users (protocol.md, "Users"). */
import { z } from 'zod';
import { onlyFields, scopesSchema, text } from './credentials.js';

export const USERS_PATH = '/core/1.0/users';
export const OWN_PASSWORD_PATH = '/core/1.0/sessions/current/password';

/** The rules for a new password are stricter, and `password-rules.ts` explains them to the user. */
const password = text.max(1_000, 'must have at most 1000 characters');

/** Body of `POST /core/1.0/sessions`, for a user. */
export const passwordLoginSchema = z.object({
  name: text.trim().max(100, 'must have at most 100 characters'),
  password,
  /** The `device_token` of an earlier login. It exempts the client from the limits that other clients have reached. */
  device_token: text.max(100, 'must have at most 100 characters').optional(),
});

/** Body of `POST /core/1.0/users`. */
export const userRequestSchema = onlyFields({
  name: text.regex(
    /^\w[\w.@+-]{0,99}$/,
    'must have 1 to 100 ASCII letters, digits or the characters _ . @ + -, and start with a letter or a digit',
  ),
  password,
  scopes: scopesSchema,
});
export type UserRequest = z.output<typeof userRequestSchema>;

/** Body of `PUT /core/1.0/users/{name}`. An omitted field keeps its value. */
export const userChangeSchema = onlyFields({
  password: password.optional(),
  scopes: scopesSchema.optional(),
}).refine(
  (change) => change.password !== undefined || change.scopes !== undefined,
  'must have a password, scopes, or both',
);
export type UserChange = z.output<typeof userChangeSchema>;

export const userSchema = z.object({
  name: z.string(),
  scopes: z.array(z.string()),
  created_at: z.iso.datetime(),
  created_by: z.string(),
});
export type User = z.output<typeof userSchema>;

/** Body of `PUT /core/1.0/sessions/current/password`. */
export const passwordChangeSchema = onlyFields({ current_password: password, password });
export type PasswordChange = z.output<typeof passwordChangeSchema>;

export const changedPasswordSchema = z.object({ device_token: z.string() });
export type ChangedPassword = z.output<typeof changedPasswordSchema>;
