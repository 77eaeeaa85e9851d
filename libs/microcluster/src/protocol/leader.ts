/** The wire format of a leadership transfer (protocol.md, "Leadership transfer"). */
import { z } from 'zod';

/** Body of `POST /core/1.0/leader`. It is strict, because a misspelled field would transfer to any voter. */
export const leaderRequestSchema = z.strictObject({ member: z.string().nullish() });

/** Its response: the name of the new leader. */
export const leaderReplySchema = z.object({ leader: z.string() });
