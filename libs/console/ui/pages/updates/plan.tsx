/** What an uploaded file will do, and the choice to install or discard it. */
import type { UpdatePlan } from '@microcluster/nest/client';
import type { JSX } from 'preact';
import { changeUpdate } from '../../api/update.js';
import { ActionButton, ActionDialog } from '../../components/action.js';
import { Details } from '../../components/details.js';
import { Notice } from '../../components/notice.js';
import { Panel } from '../../components/panel.js';
import { Progress } from '../../components/progress.js';
import { microctl } from '../../format.js';
import { FailureNotice } from './failure-notice.js';

interface PlanProps {
  readonly plan: UpdatePlan;
}

export function PlanPanel({ plan }: PlanProps): JSX.Element {
  const { version, notes, state, problems, effects } = plan;
  return (
    <Panel title={`Update to ${version}`} description="Nothing is installed until you confirm.">
      <div class="padded stack">
        {state === 'checking' && (
          <Progress label="The members are checking the file" fraction={undefined} />
        )}
        {state === 'blocked' &&
          problems.map((problem) => <FailureNotice key={problem.member} {...problem} />)}
        <DeletedData plan={plan} />
        {effects?.warnings.map((warning) => (
          <Notice key={warning} tone="warning">
            {warning}.
          </Notice>
        ))}
        <Details
          items={[
            ['Release notes', notes.trim() || 'None'],
            ...(effects === null
              ? []
              : ([
                  ['Dry run', `${effects.dry_run}.`],
                  ['Availability', `${effects.availability}.`],
                  ['Rollback', `${effects.rollback}.`],
                  ['Backup', `${effects.backup}.`],
                ] as const)),
          ]}
        />
        <div class="actions">
          {state === 'ready' && (
            <ActionButton variant="primary" dialog={<InstallDialog plan={plan} />}>
              Install update
            </ActionButton>
          )}
          <ActionButton dialog={<DiscardDialog plan={plan} />}>Discard</ActionButton>
        </div>
      </div>
    </Panel>
  );
}

function DeletedData({ plan }: PlanProps): JSX.Element | null {
  const deleted = plan.effects?.deleted ?? [];
  if (deleted.length === 0) return null;
  return (
    <Notice tone="warning">
      <strong>This update deletes data.</strong>
      <ul>
        {deleted.map((line) => (
          <li key={line}>{line}</li>
        ))}
      </ul>
    </Notice>
  );
}

function InstallDialog({ plan }: PlanProps): JSX.Element {
  const { id, version, effects } = plan;
  return (
    <ActionDialog
      title={`Install ${version} on all members?`}
      confirm="Install"
      danger={effects?.online !== true || effects.deleted.length > 0}
      command={microctl('update', 'FILE')}
      run={() => changeUpdate('start', id).then(() => 'The update has started.')}
    >
      <DeletedData plan={plan} />
      <p>{effects?.availability}.</p>
      <p>{effects?.rollback}.</p>
    </ActionDialog>
  );
}

function DiscardDialog({ plan }: PlanProps): JSX.Element {
  return (
    <ActionDialog
      title={`Discard ${plan.version}?`}
      confirm="Discard"
      command={microctl('update', 'cancel')}
      run={() => changeUpdate('cancel', plan.id).then(() => 'The file was discarded.')}
    >
      <p>The members keep their release. You can upload the file again.</p>
    </ActionDialog>
  );
}
