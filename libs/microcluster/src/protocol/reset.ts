/** The wire format of the reset of an only member (protocol.md, "Reset"). */
import { z } from 'zod';
import { onlyFields, text } from './credentials.js';
import { setupLinkSchema } from './setup.js';

export const RESET_PATH = '/core/control/reset';

export const resetRequestSchema = onlyFields({
  /** The name of the member, as a confirmation. */
  name: text,
  /** The caller's password. The control socket needs none. */
  password: text.default(''),
  force: z.boolean({ error: 'must be true or false' }).default(false),
});

/** `link` is `null` if the machine has no setup page. */
export const resetReplySchema = setupLinkSchema;
