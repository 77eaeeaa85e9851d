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

/** Every client of the control socket. */
export const LOCAL_ACTOR: Actor = { name: 'local', kind: 'local', scopes: ['admin'] };

export const ANONYMOUS_ACTOR: Actor = { name: 'anonymous', kind: 'anonymous', scopes: [] };
