/** Passes the actor of a request with `?target=` to the target, which checks its scopes and records its name. */
import type { IncomingHttpHeaders } from 'node:http';
import { z } from 'zod';
import { badRequest } from '../../errors/microcluster-error.js';
import { ACTOR_KINDS, type Actor } from '../access/actor.js';

/** Only a member is believed. Its value is percent-encoded JSON. */
const ACTOR_HEADER = 'x-microcluster-actor';

const forwardedSchema = z.object({
  name: z.string(),
  kind: z.enum(ACTOR_KINDS),
  id: z.string().exactOptional(),
  scopes: z.array(z.string()),
  expiresAt: z.coerce.date().exactOptional(),
  source: z.string(),
});

/** An actor, and where its request came from. */
export interface Caller {
  readonly actor: Actor;
  readonly source: string;
}

/** The headers to forward. Only the listed ones are kept, because the application's credential may be in any other. */
export function headersFor(
  { actor, source }: Caller,
  received: IncomingHttpHeaders,
): IncomingHttpHeaders {
  return {
    accept: received.accept,
    'content-type': received['content-type'],
    [ACTOR_HEADER]: encodeURIComponent(JSON.stringify({ ...actor, source })),
  };
}

/**
 * The caller for whom a member has forwarded this request, if any.
 *
 * @throws MicroclusterError `BAD_REQUEST` if the header is malformed
 */
export function forwardedCaller(headers: IncomingHttpHeaders): Caller | undefined {
  const text = headers[ACTOR_HEADER];
  if (text === undefined) return undefined;
  try {
    const { source, ...actor } = forwardedSchema.parse(
      JSON.parse(decodeURIComponent(String(text))),
    );
    return { actor, source };
  } catch (cause) {
    const reason = `The header ${ACTOR_HEADER} is malformed`;
    throw badRequest(reason, { cause });
  }
}
