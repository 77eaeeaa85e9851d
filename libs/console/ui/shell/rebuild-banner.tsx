/** Says on every page that the cluster awaits a restore, and how to continue. */
import type { JSX } from 'preact';
import { request } from '../api/client.js';
import { useOverview } from '../api/overview.js';
import { can } from '../api/session.js';
import { ActionButton, ActionDialog } from '../components/action.js';
import { Notice } from '../components/notice.js';
import { microctl } from '../format.js';
import { href } from './router.js';

export function RebuildBanner(): JSX.Element | null {
  if (useOverview().data?.awaits_restore !== true) return null;
  return (
    <section aria-label="Rebuild">
      <Notice tone="warning">
        <p>
          <strong>This cluster awaits a restore.</strong> The application has not started.
        </p>
        <ol>
          <li>
            Add the other machines under their former names. A restore matches members by name.
          </li>
          <li>Restore a backup. The application then starts on all members.</li>
        </ol>
        <div class="actions">
          <a class="button small" href={href('members')}>
            Add the members
          </a>
          {can('restore') && (
            <a class="button small" href={href('data', 'backups')}>
              Restore a backup
            </a>
          )}
          <ActionButton scope="restore" small dialog={<StartEmptyDialog />}>
            Start empty
          </ActionButton>
        </div>
      </Notice>
    </section>
  );
}

export function StartEmptyDialog(): JSX.Element {
  const run = async (): Promise<string> => {
    await request('POST', 'core/1.0/rebuild/start-empty');
    return 'The application is starting on all members.';
  };
  return (
    <ActionDialog
      title="Start without a backup?"
      confirm="Start empty"
      danger
      command={microctl('start-empty')}
      run={run}
    >
      <p>
        The application will start as in a new installation, and can overwrite what the lost cluster
        has left on other systems. A later restore does not undo that.
      </p>
    </ActionDialog>
  );
}
