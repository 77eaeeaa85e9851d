/** Replaces `reply.then()`, which Fastify never settles if the connection closes before the response has ended. */
import { finished } from 'node:stream';
import type { FastifyReply } from 'fastify';

/** Makes `await reply` resolve in that case too. Nest awaits the reply before it returns from a route. */
export function settleOnClose(reply: FastifyReply): void {
  // oxlint-disable-next-line unicorn/no-thenable -- The reply is already a thenable.
  reply.then = (fulfilled, rejected) => {
    if (reply.sent) return fulfilled();
    finished(reply.raw, (error) => {
      if (error && error.code !== 'ERR_STREAM_PREMATURE_CLOSE') rejected(error);
      else fulfilled();
    });
  };
}
