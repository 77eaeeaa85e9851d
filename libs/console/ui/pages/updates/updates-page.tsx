import type { UpdateStatus } from '@microcluster/nest/client';
import type { JSX } from 'preact';
import { useEffect } from 'preact/hooks';
import { messageOf } from '../../api/client.js';
import { isRestartExpected, isRunning, update, UPDATE_PATH } from '../../api/update.js';
import { upload, type UploadOptions } from '../../api/upload.js';
import { Notice } from '../../components/notice.js';
import { Page, Panel } from '../../components/panel.js';
import { Loaded } from '../../components/states.js';
import { Missing, Table, type Column } from '../../components/table.js';
import { PlanPanel } from './plan.js';
import { RolloutPanel } from './rollout.js';
import { UploadForm } from './upload-form.js';
import './updates.css';

const COLUMNS: readonly Column<UpdateStatus['members'][number]>[] = [
  { title: 'Member', render: ({ name }) => <strong>{name}</strong> },
  { title: 'Version', render: ({ version }) => version ?? <Missing /> },
  { title: 'Progress', render: ({ progress }) => progress ?? <Missing text="No update running" /> },
];

export function UpdatesPage(): JSX.Element {
  useEffect(() => update.start(), []);
  return (
    <Page title="Updates">
      {/* During a rollout, the connection banner explains a failed poll. */}
      <Loaded resource={update} isFailureExpected={isRestartExpected()}>
        {(status) => <Status {...status} />}
      </Loaded>
    </Page>
  );
}

function Status({ unsupported, members, plan, rollout }: UpdateStatus): JSX.Element {
  if (unsupported !== null) return <Notice>{messageOf(unsupported)}</Notice>;
  return (
    <div class="stack">
      {plan !== null ? <PlanPanel plan={plan} /> : rollout && <RolloutPanel rollout={rollout} />}
      <Panel title="Members">
        <Table
          label="Members"
          columns={COLUMNS}
          rows={members}
          rowKey={({ name }) => name}
          scrolls
        />
      </Panel>
      {!isRunning(rollout) && (
        <Panel title={plan === null ? 'Install a release' : 'Choose another release'}>
          <div class="padded stack">
            <UploadForm submit="Upload" send={sendUpdate} />
          </div>
        </Panel>
      )}
    </div>
  );
}

async function sendUpdate(options: UploadOptions): Promise<void> {
  update.set(await upload(`${UPDATE_PATH}/file`, options));
}
