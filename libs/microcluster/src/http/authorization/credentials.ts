/** The interface through which the authorization step verifies the framework's own credentials. */
import type { IncomingHttpHeaders } from 'node:http';
import type { Actor } from '../access/actor.js';

/** A request on the management server whose body has not been read. */
export interface CredentialRequest {
  readonly method: string;
  /** The raw, percent-encoded path. */
  readonly path: string;
  readonly query: URLSearchParams;
  readonly headers: IncomingHttpHeaders;
  /** The client's IP address. */
  readonly source: string;
  /** The scope of the route. */
  readonly scope: string;
  /** Aborts when the response has ended or the client has disconnected. Release what `ended` needs at that point. */
  readonly closed: AbortSignal;
}

export interface Authentication {
  readonly actor: Actor;
  /** Aborts when the credential expires or is revoked. The router then aborts the request. */
  readonly ended: AbortSignal;
}

/** Also the injection token. */
export abstract class Credentials {
  /**
   * It is not called for public routes.
   *
   * @returns `undefined` if the request has none of our credentials. The application's hook is then consulted.
   * @throws MicroclusterError `UNAUTHENTICATED` (401) if the credential is invalid, expired or revoked
   */
  abstract authenticate(
    request: CredentialRequest,
  ): Authentication | undefined | Promise<Authentication | undefined>;
}
