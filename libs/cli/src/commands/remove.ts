/** `microctl cluster remove`: removes a member, or shows the effect of removing it. */
import type { RemovalPlan } from '@microcluster/nest/client';
import { removalReplySchema } from '@microcluster/nest/internal/protocol';
import { shellWord } from '@microcluster/nest/operator-input';
import { assertAddress } from '../address.js';
import type { RewriteProgramName } from '../program-name.js';
import { confirm } from '../confirm.js';
import { appOf, parseResponse, request } from '../connection.js';
import { withHookProgress } from '../hook-progress.js';
import { withProgress } from '../progress.js';
import type { Settings } from '../settings.js';

/** The timeout for the local member's name, in milliseconds. The daemon responds without contacting its peers. */
const STATUS_MS = 5_000;

/** The flags of the command. */
export interface RemoveOptions {
  readonly force?: boolean;
  /** The address of a member that exists only in the Raft configuration. */
  readonly address?: string;
  readonly dryRun?: boolean;
  readonly yes?: boolean;
}

/**
 * Removes a member, then prints the skipped steps and how to rotate the cluster key. With `--dry-run`, it prints the
 * plan and changes nothing.
 */
export async function removeMember(
  settings: Settings,
  name: string,
  options: RemoveOptions,
  withProgramName: RewriteProgramName,
): Promise<void> {
  const { terminal } = settings;
  if (options.address !== undefined) assertAddress(options.address);
  if (options.dryRun === true) {
    terminal.out(withProgramName(describePlan(await plan(settings, name))));
    return;
  }
  if (terminal.isInteractive && options.yes !== true) {
    // Continue without a plan if the cluster's records disagree, because the member may still have to be removed.
    const consequences = await plan(settings, name).then(describePlan, () => '');
    terminal.err(consequences);
    await confirm(settings, `Remove ${name} from the cluster?`, false);
  }
  const query = {
    ...(options.force === true && { force: '1' }),
    ...(options.address !== undefined && { address: options.address }),
    ...(settings.hasTimeout === true && { timeout_ms: String(settings.timeoutMs) }),
  };
  const isOwn = await isMember(settings, name);
  const path = `/core/1.0/cluster/${encodeURIComponent(name)}`;
  const response = await withProgress(settings, `Removing ${name}`, (progress) =>
    withHookProgress(settings, progress, () => request(settings, 'DELETE', path, { query })),
  );
  const { skipped = [] } = parseResponse(removalReplySchema, 'the removal', response);
  for (const { step, reason } of skipped) {
    terminal.err(`Warning: the step "${step}" was skipped: ${reason}\n`);
  }
  const target =
    settings.remote === undefined
      ? `--state-dir ${shellWord(settings.stateDir)}`
      : `--url ${shellWord(settings.remote.url)}`;
  const renew = isOwn
    ? 'on another member, run: microctl certificates renew --cluster'
    : `run: microctl ${target} certificates renew --cluster`;
  terminal.err(
    `${name} had the key of the cluster certificate and could create API tokens. Review those with "api-tokens list". The key lets it impersonate a member; to rotate it, ${renew}\n`,
  );
}

/** Whether `name` is the member that the command talks to. After its removal, its daemon cannot run cluster commands. */
async function isMember(settings: Settings, name: string): Promise<boolean> {
  const app = await appOf(settings);
  return app.status({ signal: settings.signal, timeoutMs: STATUS_MS }).then(
    (server) => server.name === name,
    () => false,
  );
}

async function plan(settings: Settings, name: string): Promise<RemovalPlan> {
  const app = await appOf(settings);
  return withProgress(settings, 'Querying all members', () =>
    app.planRemoval(name, { signal: settings.signal }),
  );
}

function describePlan({ steps, warnings }: RemovalPlan): string {
  return [...steps, ...warnings.map((warning) => `Warning: ${warning}`)]
    .map((line) => `${line}\n`)
    .join('');
}
