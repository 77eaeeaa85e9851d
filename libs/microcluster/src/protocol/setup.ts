/** The wire formats of the setup page (protocol.md, "Setup"). */
import { z } from 'zod';
import { onlyFields, text } from './credentials.js';
import { updateFailureSchema } from './updates.js';
import { userRequestSchema } from './users.js';

export const SETUP_PATH = '/core/1.0/setup';
export const SETUP_LINK_PATH = '/core/control/setup-link';
export const NEXT_SETUP_LINK_PATH = '/core/internal/setup-link';

/** Takes an update file as its body, so the setup code is percent-encoded in {@link SETUP_CODE_HEADER}. */
export const SETUP_UPDATE_PATH = `${SETUP_PATH}/update`;
export const SETUP_CODE_HEADER = 'x-setup-code';

export const setupLinkSchema = z.object({
  /** `null` unless the setup is open. */
  link: z.object({ url: z.string(), fingerprint: z.string().nullable() }).nullable(),
});
export type SetupLink = z.output<typeof setupLinkSchema>;

export const setupStateSchema = z.object({
  /** Whether the setup code works now. */
  open: z.boolean(),
  /** Why this member cannot start, and what to do about it. */
  notice: z.string().optional(),
});
export type SetupState = z.output<typeof setupStateSchema>;

/** Every request of the setup page has the code, or a link that contains it. */
export const setupCodeSchema = z.object({ code: text });

export const setupStatusSchema = z.object({
  /**
   * - `new`: the machine can bootstrap or join a cluster.
   * - `running`: it is doing so.
   * - `administrator`: it has bootstrapped a cluster, which lacks its first user.
   * - `restarting`: the daemon exits, because the application has used the database of a former cluster.
   */
  stage: z.enum(['new', 'running', 'administrator', 'restarting']),
  /** The suggested name of the member. */
  name: z.string(),
  /** The addresses that the member can have. */
  addresses: z.array(z.string()),
  /** What the running operation is doing, without a final period. */
  activity: z.string().nullable(),
  /** Why the last operation failed. */
  failure: z.string().nullable(),
  /** The operation that is running or has failed, with the values that its form had. */
  attempt: z
    .object({
      operation: z.enum(['bootstrap', 'join', 'rebuild']),
      name: z.string(),
      address: z.string(),
    })
    .optional(),
  /** Absent unless this machine can install an update file. */
  update: z
    .object({
      /** The release that is running. */
      version: z.string(),
      /** The step of the running installation, such as `Installing`. */
      progress: z.string().nullable(),
      /** Why the last installation failed. */
      failure: updateFailureSchema.nullable(),
    })
    .optional(),
});
export type SetupStatus = z.output<typeof setupStatusSchema>;

const member = { code: text, name: text, address: text };
const administrator = {
  user: userRequestSchema.shape.name,
  password: userRequestSchema.shape.password,
};

export const setupBootstrapSchema = onlyFields({
  ...member,
  ...administrator,
  /** Whether the new cluster awaits a restore. */
  rebuild: z.boolean({ error: 'must be true or false' }).optional(),
});
export type SetupBootstrap = z.output<typeof setupBootstrapSchema>;

export const setupJoinSchema = onlyFields({ ...member, token: text });
export type SetupJoin = z.output<typeof setupJoinSchema>;

export const setupAdministratorSchema = onlyFields({ code: text, ...administrator });
export type SetupAdministrator = z.output<typeof setupAdministratorSchema>;
