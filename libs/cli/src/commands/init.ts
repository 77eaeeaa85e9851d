/** `microctl init`: bootstraps or joins a cluster. */
import { assertAddress } from '../address.js';
import { appOf, request } from '../connection.js';
import { describeError } from '../errors.js';
import { withHookProgress } from '../hook-progress.js';
import { withProgress } from '../progress.js';
import type { Settings } from '../settings.js';
import { joinToken, type TokenOptions } from './join-token.js';

/** The flags of the command. */
interface InitOptions extends TokenOptions {
  readonly bootstrap?: boolean;
  readonly rebuild?: boolean;
  /** `key=value` pairs that are passed to the hooks. */
  readonly config: readonly string[];
}

/** Makes the daemon the member `name` at `address`. Prints only the hooks that take long, and the next step of a rebuild. */
export async function init(
  settings: Settings,
  name: string,
  address: string,
  options: InitOptions,
): Promise<void> {
  const rebuild = options.rebuild === true;
  const bootstrap = options.bootstrap === true || rebuild;
  if (bootstrap && (options.token !== undefined || options.tokenFile !== undefined)) {
    throw new Error(`Option must be one of ${rebuild ? 'rebuild' : 'bootstrap'} or token`);
  }
  assertAddress(address);
  const config = parseConfig(options.config);
  const token = bootstrap ? '' : await joinToken(settings, name, options);
  const operation = rebuild ? { bootstrap: false, rebuild } : { bootstrap };
  const body = { ...operation, config, join_token: token, address, name };
  const label = bootstrap ? 'Bootstrapping the cluster' : 'Joining the cluster';
  const watch = async () => databaseStatus(settings);
  const query = { ...(settings.hasTimeout === true && { timeout_ms: String(settings.timeoutMs) }) };
  const send = () => request(settings, 'POST', '/core/control', { body, query });
  await withProgress(settings, label, (progress) => withHookProgress(settings, progress, send), {
    watch,
  });
  if (!rebuild) return;
  settings.terminal.err(
    'The cluster awaits a restore. Add the other members under their former names, and then run "restore".\n',
  );
}

/** The daemon's reason why it cannot list members yet, or an empty string once it can. */
async function databaseStatus(settings: Settings): Promise<string> {
  const app = await appOf(settings);
  return app.getClusterMembers({ signal: settings.signal }).then(() => '', describeError);
}

function parseConfig(pairs: readonly string[]): Record<string, string> {
  const entries = pairs.map((pair): [string, string] => {
    const at = pair.indexOf('=');
    if (at < 1) throw new Error(`Malformed additional configuration value ${pair}`);
    return [pair.slice(0, at), pair.slice(at + 1)];
  });
  return Object.fromEntries(entries);
}
