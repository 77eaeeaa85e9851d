/** Decides whether a request may reach its handler and, if not, which error it gets. */
import { MicroclusterError } from '../../errors/microcluster-error.js';
import type { AccessRule } from './access-rule.js';
import type { DatabaseView } from './daemon-view.js';

/** All inputs of the decision. */
export interface AccessInput {
  /** The name of the listener that received the request. */
  readonly listener: string;
  /** The HTTP method, in uppercase. */
  readonly method: string;
  /** Whether the path has a handler for this method. */
  readonly hasHandler: boolean;
  /** The route's access rule. If the method has no handler, the rule of another method on the same path. */
  readonly rule: AccessRule;
  readonly isShuttingDown: boolean;
  readonly database: DatabaseView;
  /** Whether the caller is trusted (`decideTrust`). */
  readonly trusted: boolean;
  /** Check trust before reporting a missing handler. Set for the path of the database tunnel. */
  readonly trustBeforeHandler?: boolean;
  /** Report a closed database even to a caller that the route does not admit. */
  readonly stateBeforeTrust?: boolean;
}

/** The result: continue, or respond with `error`. */
export type AccessDecision =
  | { readonly allow: true; readonly trusted: boolean }
  | {
      readonly allow: false;
      readonly status: number;
      readonly text: string;
      readonly error: MicroclusterError;
    };

/** The methods that an endpoint may have (protocol.md, "Order of checks"). */
export const ENDPOINT_METHODS: ReadonlySet<string> = new Set([
  'GET',
  'PUT',
  'POST',
  'DELETE',
  'PATCH',
]);

/** Runs the checks in order (protocol.md, "Order of checks"). The first check that fails determines the response. */
export function decideAccess(input: AccessInput): AccessDecision {
  const { rule, database } = input;
  if (!rule.listeners.includes(input.listener)) {
    return deny(new MicroclusterError('NOT_FOUND', {}));
  }
  if (input.isShuttingDown && !rule.allowedDuringShutdown) {
    return deny(new MicroclusterError('SHUTTING_DOWN', {}));
  }
  const isWaiting = !database.open && database.transactions === true;
  const servesClosed = rule.allowedBeforeInit || (isWaiting && rule.allowedWhileWaiting === true);
  const trustFails = !input.trusted && !rule.allowUntrusted;
  if (!database.open && !servesClosed && (!trustFails || input.stateBeforeTrust === true)) {
    return deny(databaseNotOpen(database, input.trusted));
  }
  if (!ENDPOINT_METHODS.has(input.method) && !input.hasHandler) {
    return deny(new MicroclusterError('METHOD_NOT_FOUND', { method: input.method }));
  }
  if (trustFails && input.trustBeforeHandler === true) {
    return deny(new MicroclusterError('NOT_AUTHORIZED', {}));
  }
  if (!input.hasHandler) {
    return deny(new MicroclusterError('NOT_IMPLEMENTED', {}));
  }
  if (trustFails) {
    return deny(new MicroclusterError('NOT_AUTHORIZED', {}));
  }
  return { allow: true, trusted: input.trusted };
}

/** Only a trusted caller gets the text after the colon, which can name members or quote a failed migration. */
export function databaseNotOpen(
  { text, reason }: DatabaseView,
  trusted: boolean,
): MicroclusterError {
  const [state = ''] = text.split(':', 1);
  return new MicroclusterError('DATABASE_NOT_OPEN', { reason: trusted ? text : state }, { reason });
}

function deny(error: MicroclusterError): AccessDecision {
  return { allow: false, status: error.status, text: error.message, error };
}
