/** `microctl console`: prints a single-use login link, or the setup link of a machine that has one. */
import { userInfo } from 'node:os';
import {
  LOGIN_LINKS_PATH,
  loginLinkSchema,
  SETUP_LINK_PATH,
  setupLinkSchema,
  type SetupLink,
} from '@microcluster/nest/internal/protocol';
import { visible } from '@microcluster/nest/operator-input';
import { parseResponse, requestCurrent } from '../connection.js';
import type { Settings } from '../settings.js';
import type { Environment } from '../target.js';
import { parseScopes, timeCell } from './access.js';

/** The flags of the command. */
export interface ConsoleOptions {
  readonly name?: string;
  readonly scopes: string;
  readonly setup?: boolean;
}

/** Prints only the link on standard output, so that a script can open it. */
export async function printLoginLink(
  settings: Settings,
  options: ConsoleOptions,
  environment: Environment,
): Promise<void> {
  const name = options.name ?? loginName(environment);
  const scopes = parseScopes(options.scopes);
  const setup = await setupLink(settings);
  if (setup !== null) {
    return print(
      settings,
      setup,
      'Open the link to create or join a cluster. It works until this machine is a member.',
    );
  }
  if (options.setup === true)
    throw new Error('This machine shows no setup page. To get a login link, leave out --setup');
  const response = await requestCurrent(settings, 'POST', LOGIN_LINKS_PATH, {
    body: { name, scopes },
  });
  const link = parseResponse(loginLinkSchema, 'the login link', response);
  const effect = `The link logs in ${name} with the scopes ${scopes.join(', ')}. It works once, until ${timeCell(link.expires_at)}.`;
  print(settings, link, effect);
}

/** Only the control socket reveals the setup code. */
async function setupLink(settings: Settings): Promise<SetupLink['link']> {
  if (settings.remote !== undefined) return null;
  const response = await requestCurrent(settings, 'GET', SETUP_LINK_PATH);
  return parseResponse(setupLinkSchema, 'the setup link', response).link;
}

function print(
  { terminal }: Settings,
  { url, fingerprint }: NonNullable<SetupLink['link']>,
  effect: string,
): void {
  terminal.out(`${visible(url)}\n`);
  const certificate = fingerprint ? `SHA-256 fingerprint of the certificate: ${fingerprint}\n` : '';
  terminal.err(visible(`${effect}\n${certificate}`));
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
