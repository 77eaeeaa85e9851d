/** Adds advice to the errors that only a command with `--url` can get. */
import { isClientError, type MicroclusterClientError } from '@microcluster/nest/client';

/** Returns `error` unchanged if there is no advice for it. */
export function withRemoteHint(error: unknown, url: string): unknown {
  if (!isClientError(error)) return error;
  const hint = hintFor(error, url);
  return hint === undefined ? error : new Error(`${error.message}. ${hint}`, { cause: error });
}

function hintFor(
  { code, status, message }: MicroclusterClientError,
  url: string,
): string | undefined {
  if (code === 'DISCONNECTED' && url.startsWith('http:'))
    return 'If the server uses TLS, use https://';
  if (code !== 'REPLIED') return undefined;
  switch (status) {
    case 401:
      return 'Check that --api-token-file names a token of this cluster';
    case 403:
      if (message === 'not authorized')
        return 'The URL leads to the Core API; use the port of --management-address';
      return message.includes('requires the scope')
        ? 'On a member, "microctl api-tokens list" shows the scopes of each token'
        : undefined;
    case 404:
      return message === 'not found' || message.startsWith('Failed to fetch')
        ? `Check the port and the path of the URL. If they are right, the management server does not serve this command; run it on the member's machine, with --state-dir`
        : undefined;
    case 502:
    case 504:
      return 'A proxy got no response from the daemon. A change may still have taken effect, so check before you retry it';
    default:
      return undefined;
  }
}
