/** The running update, or the result of the last one. */
import type { Rollout, UpdateStatus } from '@microcluster/nest/client';
import type { JSX } from 'preact';
import { changeUpdate, isRunning, update } from '../../api/update.js';
import { ActionButton, ActionDialog } from '../../components/action.js';
import { Details } from '../../components/details.js';
import { Notice } from '../../components/notice.js';
import { Panel } from '../../components/panel.js';
import { Progress } from '../../components/progress.js';
import { Time } from '../../components/time.js';
import { microctl } from '../../format.js';
import { SupportButton } from '../overview/support-button.js';
import { FailureNotice } from './failure-notice.js';

function titleOf({ state, version }: Rollout): string {
  return {
    'backing-up': `Taking a backup before the update to ${version}`,
    updating: `Updating to ${version}`,
    'rolling-back': `Rolling back the update to ${version}`,
    completed: `The cluster was updated to ${version}`,
    'rolled-back': `The update to ${version} was rolled back`,
    failed: `The update to ${version} has failed`,
  }[state];
}

export function RolloutPanel(props: {
  readonly rollout: NonNullable<UpdateStatus['rollout']>;
}): JSX.Element {
  const { rollout } = props;
  const { paused, failure, backup, ended_at: endedAt } = rollout;
  const items = [
    ['Started', <Time key="start" value={rollout.started_at} absolute />],
    ['Started by', rollout.started_by],
    ['Canceled by', rollout.canceled_by],
    ['Ended', endedAt && <Time value={endedAt} absolute />],
    ['Backup', backup && <code>{backup}</code>],
  ] as const;
  const actions = (
    <>
      {rollout.can_cancel && (
        <ActionButton
          disabled={update.error !== undefined}
          dialog={<CancelDialog rollout={rollout} />}
        >
          Cancel update
        </ActionButton>
      )}
      {failure !== null && <SupportButton />}
    </>
  );
  return (
    <Panel title={titleOf(rollout)} actions={actions}>
      <div class="padded stack">
        {isRunning(rollout) && paused === null && (
          <Progress label="The update continues if you close this page" fraction={undefined} />
        )}
        {paused !== null && (
          <Notice tone="warning">
            <strong>Paused.</strong> {paused}.
          </Notice>
        )}
        {failure !== null && <FailureNotice {...failure} />}
        <Details items={items.filter(([, value]) => value !== null)} />
      </div>
    </Panel>
  );
}

function CancelDialog({ rollout }: { readonly rollout: Rollout }): JSX.Element {
  return (
    <ActionDialog
      title={`Cancel the update to ${rollout.version}?`}
      confirm="Roll back"
      dismiss="Keep updating"
      danger
      command={microctl('update', 'cancel')}
      run={() => changeUpdate('cancel', rollout.id).then(() => 'The rollback has started.')}
    >
      <p>Each member that has installed it restarts with its previous release.</p>
    </ActionDialog>
  );
}
