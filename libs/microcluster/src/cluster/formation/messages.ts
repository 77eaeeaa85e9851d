/** The two messages of formation: a machine's hello to a founder, and the answer (protocol.md, "Formation"). */
import { z } from 'zod';
import { nameFault } from '../../protocol/member-name.js';

const idSchema = z.string().max(64);

/** Every message describes its sender. */
const profileSchema = z.object({
  name: z.string().refine((name) => nameFault(name) === undefined),
  /** Random, and stored in the state directory. A machine that loses its disk gets a new one. */
  machine: idSchema,
  /** The sender's list of founders, in canonical form. */
  founders: z.string(),
  /** The schema versions and API extensions, which must be those of a member. */
  release: z.string(),
  /** The application's version, for messages only. */
  version: z.string(),
  /** A witness does not bootstrap. */
  witness: z.boolean(),
});
export type Profile = z.output<typeof profileSchema>;

const standingSchema = z.discriminatedUnion('kind', [
  /** It has never been a member. `promisedTo` is the only machine that may bootstrap with its consent. */
  z.object({ kind: z.literal('blank'), promisedTo: idSchema.optional() }),
  /** It has never been a member, and consents to no bootstrap. */
  z.object({ kind: z.literal('join-only') }),
  /** It is starting, bootstrapping, joining or stopping, so it may be a member. */
  z.object({ kind: z.literal('busy') }),
  z.object({ kind: z.literal('member'), cluster: idSchema }),
  /** It was a member, and was removed. */
  z.object({ kind: z.literal('former'), cluster: idSchema }),
]);
/** How a machine relates to a cluster. */
export type Standing = z.output<typeof standingSchema>;

export const helloSchema = profileSchema.extend({
  standing: standingSchema,
  /** The sender is about to bootstrap, and asks for the receiver's promise. */
  proposes: z.boolean(),
});
export type Hello = z.output<typeof helloSchema>;

const admissionSchema = z.discriminatedUnion('kind', [
  z.object({ kind: z.literal('token'), token: z.string() }),
  /** An operator has removed a member with this name. */
  z.object({ kind: z.literal('removed') }),
  /** A member has this name. */
  z.object({ kind: z.literal('name-taken') }),
  /** The member cannot admit the machine now. The reason completes a sentence. */
  z.object({ kind: z.literal('later'), reason: z.string() }),
]);
/** A member's decision about a machine that wants to join. */
export type Admission = z.output<typeof admissionSchema>;

export const answerSchema = profileSchema.extend({
  standing: standingSchema,
  /** Present if a member answers a machine that could join its cluster. */
  admission: admissionSchema.optional(),
});
export type Answer = z.output<typeof answerSchema>;

/** The result of sending a hello. Only an answer is authenticated, so the other results affect only the status. */
export type Contact =
  | { readonly kind: 'answered'; readonly answer: Answer }
  | { readonly kind: 'unreachable'; readonly reason: string }
  | { readonly kind: 'wrong-secret' }
  /** A server responded, but not with a formation message that this release understands. */
  | { readonly kind: 'no-formation' };
