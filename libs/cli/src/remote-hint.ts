/** Adds advice to the errors that only a command with `--url` can get. */
import { isClientError, type MicroclusterClientError } from '@microcluster/nest/client';

/** Returns `error` unchanged if there is no advice for it. */
export function withRemoteHint(error: unknown): unknown {
  if (!isClientError(error, 'REPLIED')) return error;
  const hint = hintFor(error);
  return hint === undefined ? error : new Error(`${error.message}; ${hint}`, { cause: error });
}

function hintFor({ status, message }: MicroclusterClientError): string | undefined {
  if (status === 401)
    return 'check that the token file belongs to this cluster, or create a token with "microctl api-tokens create" on a member';
  if (status === 403 && /\bscope/.test(message))
    return 'to see the scopes of each token, run "microctl api-tokens list" on a member';
  if (status === 404 && (message === 'not found' || message.startsWith('Failed to fetch')))
    return "check the port and the path of the URL. If they are right, the management server does not serve this command: run it on the member's machine, with --state-dir";
  if (status === 502 || status === 504)
    return 'a proxy got no response from the daemon. A change may still have taken effect, so check before you retry it';
  return undefined;
}
