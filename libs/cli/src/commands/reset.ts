/** `microctl cluster reset`: deletes a cluster that has one member. */
import { RESET_PATH, resetReplySchema } from '@microcluster/nest/internal/protocol';
import { visible } from '@microcluster/nest/operator-input';
import { confirm, type YesFlag } from '../confirm.js';
import { parseResponse, requestCurrent } from '../connection.js';
import { withHookProgress } from '../hook-progress.js';
import { withProgress } from '../progress.js';
import type { Settings } from '../settings.js';

/** Prints only the setup link on standard output, if the machine has one. */
export async function resetMember(
  settings: Settings,
  name: string,
  { force = false, yes = false }: YesFlag & { readonly force?: boolean },
): Promise<void> {
  const { terminal } = settings;
  const question = `This deletes the cluster with all its data, users and automatic backups. To keep the data, run "backup" first. Reset ${name}?`;
  await confirm(settings, question, yes, 'delete the cluster and all its data');
  const response = await withProgress(settings, `Resetting ${name}`, (progress) =>
    withHookProgress(settings, progress, () =>
      requestCurrent(settings, 'POST', RESET_PATH, { body: { name, force } }),
    ),
  );
  const { link } = parseResponse(resetReplySchema, 'the reset', response);
  if (link !== null) terminal.out(`${visible(link.url)}\n`);
  const next =
    link === null ? 'Run "doctor" for the next step' : 'Open the link to create or join one';
  terminal.err(`${name} is no longer in a cluster. ${next}.\n`);
}
