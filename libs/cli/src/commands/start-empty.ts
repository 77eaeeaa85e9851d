/** `microctl start-empty`: starts the application of a cluster that awaits a restore. */
import { START_EMPTY_PATH } from '@microcluster/nest/internal/protocol';
import { confirm, type YesFlag } from '../confirm.js';
import { requestCurrent } from '../connection.js';
import type { Settings } from '../settings.js';

export async function startEmpty(settings: Settings, { yes = false }: YesFlag): Promise<void> {
  const question =
    'The application will start as in a new installation, and can overwrite what the lost cluster has left on other systems. Start without a backup?';
  await confirm(settings, question, yes, 'start the application without a backup');
  await requestCurrent(settings, 'POST', START_EMPTY_PATH);
  settings.terminal.out('The application is starting on all members\n');
}
