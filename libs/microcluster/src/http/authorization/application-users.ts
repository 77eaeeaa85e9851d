/** Authenticates the application's own users through its `@ManagementAuthenticator()` methods. */
import type { IncomingHttpHeaders } from 'node:http';
import { addAbortHandler } from '@microcluster/dqlite/internal/abort-handlers';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { clearTimeout, performance, setTimeout } from '@microcluster/dqlite/internal/timers';
import { untilAbort } from '@microcluster/dqlite/until-abort';
import { HttpException } from '@nestjs/common';
import { z } from 'zod';
import type { EventLogger } from '../../errors/log-events.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import type { Actor } from '../access/actor.js';
import { isCrossOrigin } from './browser-checks.js';
import type { Authentication, CredentialRequest } from './credentials.js';

/** A decorated method. */
export type Authenticator = (request: {
  readonly headers: IncomingHttpHeaders;
  readonly signal: AbortSignal;
}) => Promise<unknown>;

export interface ApplicationUsersDeps {
  /** In order. The first that returns a user decides. */
  readonly authenticators: () => readonly Authenticator[];
  /** See {@link isCrossOrigin}. */
  readonly publicUrl: string | undefined;
  readonly logger: Pick<EventLogger, 'error'>;
  /** The deadline of all authenticators together, in milliseconds. Default 5,000. */
  readonly timeoutMs?: number;
  /** How often a request in progress is authenticated again, in milliseconds. Default 30,000. */
  readonly recheckMs?: number;
}

/** Any client can trigger a broken authenticator, so its failures are logged at most this often, in milliseconds. */
const LOG_INTERVAL_MS = 10_000;

const userSchema = z.object({ name: z.string().min(1).max(256), scopes: z.array(z.string()) });

export class ApplicationUsers {
  private quietUntil = -Infinity;

  constructor(private readonly deps: ApplicationUsersDeps) {}

  /**
   * @returns `undefined` if no authenticator recognizes the caller
   * @throws MicroclusterError `CROSS_ORIGIN_REQUEST`, or `AUTHENTICATOR_FAILED` if one throws, is late or returns
   *   something other than a user
   */
  async authenticate({ headers, closed }: CredentialRequest): Promise<Authentication | undefined> {
    if (this.deps.authenticators().length === 0) return undefined;
    if (isCrossOrigin(headers, this.deps.publicUrl)) {
      throw new MicroclusterError('CROSS_ORIGIN_REQUEST', {});
    }
    const actor = await this.ask(headers);
    return actor && { actor, ended: this.watch(actor, headers, closed) };
  }

  private async ask(headers: IncomingHttpHeaders): Promise<Actor | undefined> {
    const { authenticators, logger, timeoutMs = 5_000 } = this.deps;
    const signal = timeLimit(timeoutMs);
    try {
      for (const authenticator of authenticators()) {
        const answer = authenticator({ headers, signal });
        if (!(await untilAbort(answer, signal))) throw signal.reason;
        const user = await answer;
        if (user !== undefined && user !== null) {
          return { ...userSchema.parse(user), kind: 'application' };
        }
      }
      return undefined;
    } catch (error) {
      // Nest applications reject a caller by throwing `UnauthorizedException`.
      if (isRejection(error)) return undefined;
      if (performance.now() >= this.quietUntil) {
        this.quietUntil = performance.now() + LOG_INTERVAL_MS;
        logger.error({ event: 'authenticator-failed', error });
      }
      throw new MicroclusterError('AUTHENTICATOR_FAILED', {});
    }
  }

  /** The application cannot announce a logout, so a long request, such as an event stream, asks again periodically. */
  private watch(actor: Actor, headers: IncomingHttpHeaders, closed: AbortSignal): AbortSignal {
    const ended = new AbortController();
    let timer: NodeJS.Timeout | undefined;
    const schedule = (): void => {
      if (!closed.aborted) timer = setTimeout(() => void recheck(), this.deps.recheckMs ?? 30_000);
    };
    const recheck = async (): Promise<void> => {
      const now = await this.ask(headers).catch(() => undefined);
      const isSame =
        now?.name === actor.name && actor.scopes.every((grant) => now.scopes.includes(grant));
      if (isSame) schedule();
      else ended.abort();
    };
    schedule();
    addAbortHandler(closed, () => clearTimeout(timer));
    return ended.signal;
  }
}

function isRejection(error: unknown): boolean {
  return error instanceof HttpException && [401, 403].includes(error.getStatus());
}
