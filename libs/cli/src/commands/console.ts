/** `microctl console`: prints a single-use login link. */
import { userInfo } from 'node:os';
import { LOGIN_LINKS_PATH, loginLinkSchema } from '@microcluster/nest/internal/protocol';
import { visible } from '@microcluster/nest/operator-input';
import { parseResponse, requestCurrent } from '../connection.js';
import type { Settings } from '../settings.js';
import type { Environment } from '../target.js';
import { parseScopes, timeCell } from './access.js';

/** The flags of the command. */
export interface ConsoleOptions {
  readonly name?: string;
  readonly scopes: string;
}

/** Prints only the link on standard output, so that a script can open it. */
export async function printLoginLink(
  settings: Settings,
  options: ConsoleOptions,
  environment: Environment,
): Promise<void> {
  const name = options.name ?? loginName(environment);
  const scopes = parseScopes(options.scopes);
  const response = await requestCurrent(settings, 'POST', LOGIN_LINKS_PATH, {
    body: { name, scopes },
  });
  const { url, expires_at, fingerprint } = parseResponse(
    loginLinkSchema,
    'the login link',
    response,
  );
  const { out, err } = settings.terminal;
  out(`${visible(url)}\n`);
  err(
    visible(
      `The link logs in ${name} with the scopes ${scopes.join(', ')}. It works once, until ${timeCell(expires_at)}.\n` +
        (fingerprint ? `SHA-256 fingerprint of the certificate: ${fingerprint}\n` : ''),
    ),
  );
}

/** The name of the person at the terminal, who is not the owner of the process under sudo or doas. */
function loginName(environment: Environment): string {
  return environment['SUDO_USER'] || environment['DOAS_USER'] || accountName();
}

function accountName(): string {
  try {
    return userInfo().username;
  } catch {
    // Fall back to the number, because a container can run under a user ID that has no account.
    return `uid-${process.getuid?.()}`;
  }
}
