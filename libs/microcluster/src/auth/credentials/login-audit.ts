/** Records logins. The router cannot, because their callers are anonymous. */
import { performance } from '@microcluster/dqlite/internal/timers';
import { ANONYMOUS_ACTOR, type Actor } from '../../http/access/actor.js';
import type { Authorizer } from '../../http/authorization/authorizer.js';
import { FailedLogins } from './failed-logins.js';

const ACTION = 'session.login';

export interface LoginAttempt {
  readonly method: 'login link' | 'hand-over' | 'password' | 'setup code';
  readonly source: string;
  /** The user whose password was wrong. */
  readonly target?: string | undefined;
}

export class LoginAudit {
  private readonly failures = new FailedLogins();

  constructor(private readonly deps: { readonly authorizer: Pick<Authorizer, 'record'> }) {}

  recordSuccess(actor: Actor, { method, source }: LoginAttempt): Promise<void> {
    const entry = { actor, action: ACTION, target: actor.id, detail: method, source };
    return this.deps.authorizer.record({ ...entry, outcome: 'succeeded' });
  }

  async recordFailure({ method, source, target }: LoginAttempt): Promise<void> {
    const count = this.failures.add(source, performance.now());
    if (count === undefined) return;
    const omitted = count > 0 ? `; ${count} earlier failures not recorded` : '';
    await this.deps.authorizer.record({
      actor: ANONYMOUS_ACTOR,
      action: ACTION,
      target,
      outcome: 'denied',
      detail: `invalid ${method}${omitted}`,
      source,
    });
  }
}
