/** The person or program on whose behalf a request runs. */

export const ACTOR_KINDS = [
  'session',
  'api-token',
  'application',
  'local',
  'member',
  'anonymous',
] as const;

/** The person or program on whose behalf a request runs. */
export interface Actor {
  readonly name: string;
  /**
   * How it was authenticated. `application` is a user from a `@ManagementAuthenticator()`, `local` is the control
   * socket, `member` is a member's certificate, and `anonymous` is the caller of a public route.
   */
  readonly kind: (typeof ACTOR_KINDS)[number];
  /** The ID of the session or API token. */
  readonly id?: string;
  /** The names of scopes and presets. Test them with `hasScope()`, which expands the presets. */
  readonly scopes: readonly string[];
  readonly expiresAt?: Date;
  /**
   * The built-in user on whom the credential depends. `isLogin` is `false` for a credential that the user has issued.
   *
   * @internal
   */
  readonly owner?: { readonly id: string; readonly isLogin: boolean };
}

/** An actor with a key under which to store its data. */
export interface IdentifiedActor extends Actor {
  /**
   * No other user or token has it, even with the same name. All password logins of a user share one, while each API
   * token and each login link has its own.
   */
  readonly identity: string;
}

export function withIdentity(actor: Actor): IdentifiedActor {
  const { kind, id, name, owner } = actor;
  const identity = owner?.isLogin === true ? `user:${owner.id}` : `${kind}:${id ?? name}`;
  return { ...actor, identity };
}

/** Every client of the control socket. */
export const LOCAL_ACTOR: Actor = { name: 'local', kind: 'local', scopes: ['admin'] };

export const ANONYMOUS_ACTOR: Actor = { name: 'anonymous', kind: 'anonymous', scopes: [] };
