/** Removes a member after a dry run. */
import { useSignal } from '@preact/signals';
import type { MemberRemovalPlan, RemovalReply, SkippedStep } from '@microcluster/nest/client';
import type { JSX, VNode } from 'preact';
import { APPLICATION_TIMEOUT_MS, path, request } from '../../api/client.js';
import { useOverview } from '../../api/overview.js';
import { useResource } from '../../api/resource.js';
import { ActionButton, ActionDialog } from '../../components/action.js';
import { Advice } from '../../components/command.js';
import { Dialog } from '../../components/dialog.js';
import { Field, TextInput } from '../../components/field.js';
import { Notice } from '../../components/notice.js';
import { Loaded } from '../../components/states.js';
import { microctl } from '../../format.js';
import { AdmitDialog, useRemovedMembers } from './removed-members.js';

interface RemovalProps {
  readonly name: string;
  /** The dialog that adds a member with the same name. It also opens this one, so it cannot be imported. */
  readonly replacement: VNode;
}

export function RemoveMemberDialog(props: RemovalProps): JSX.Element {
  const { name } = props;
  const plan = useResource<MemberRemovalPlan>(path`core/1.0/cluster/${name}/removal-plan`);
  const overview = useOverview().data;
  const isServing = overview?.member === name;
  const isInHook = overview?.members.some(
    (member) => member.name === name && member.running_hooks?.includes('preRemove'),
  );
  const typed = useSignal('');
  const force = plan.data?.needs_force === true;
  if (plan.error instanceof Error && plan.data === undefined) {
    return (
      <Dialog title={`Remove ${name}`}>
        <Notice tone="critical">
          <p>
            <strong>{name} cannot be removed now.</strong> Nothing has changed.
          </p>
          <p>
            <Advice text={plan.error.message} />
          </p>
        </Notice>
      </Dialog>
    );
  }
  return (
    <ActionDialog
      title={`Remove ${name}`}
      confirm="Remove member"
      danger
      disabled={plan.data === undefined || plan.error !== undefined || typed.value.trim() !== name}
      command={microctl('cluster', 'remove', name, ...(force ? ['--force'] : []))}
      run={() => remove(props, force)}
    >
      <Loaded resource={plan}>
        {({ steps, warnings }) => (
          <div class="stack">
            <p>A dry run predicts these steps. Nothing has changed yet.</p>
            <ol>
              {steps.map((step) => (
                <li key={step}>
                  <Advice text={step} />
                </li>
              ))}
            </ol>
            <p>The automatic backups on {name} are deleted with its data.</p>
            {warnings.map((warning) => (
              <Notice key={warning} tone="warning">
                <Advice text={warning} />
              </Notice>
            ))}
          </div>
        )}
      </Loaded>
      {isServing && (
        <Notice tone="warning">
          {name} serves this page. After the removal, log in on another member.
        </Notice>
      )}
      {isInHook && (
        <Notice>
          {name} is running its preRemove hook. If you have started the removal, keep this page
          open.
        </Notice>
      )}
      <Field label={`Type ${name} to confirm`}>
        <TextInput entered={typed} />
      </Field>
    </ActionDialog>
  );
}

async function remove(props: RemovalProps, force: boolean): Promise<string | VNode> {
  const { name } = props;
  const { skipped = [] } = await request<RemovalReply>(
    'DELETE',
    path`core/1.0/cluster/${name}?force=${force ? 1 : 0}`,
    { timeoutMs: APPLICATION_TIMEOUT_MS },
  );
  return force || skipped.length > 0 ? (
    <RemovedDialog {...props} skipped={skipped} />
  ) : (
    `Removed ${name}.`
  );
}

/** A forced removal is usually the first half of a replacement, so this offers the second. */
function RemovedDialog(
  props: RemovalProps & {
    readonly skipped: readonly SkippedStep[];
  },
): JSX.Element {
  const { name, skipped } = props;
  const needsAdmission = useRemovedMembers()?.includes(name);
  return (
    <Dialog title={`Removed ${name}`}>
      {skipped.length > 0 && (
        <>
          <p>The removal skipped these steps:</p>
          <ul>
            {skipped.map(({ step, reason }) => (
              <li key={step}>
                {step} <span class="muted">({reason})</span>
              </li>
            ))}
          </ul>
        </>
      )}
      <p>To replace the machine, let a new one join under the same name.</p>
      <div class="actions">
        <ActionButton
          variant="primary"
          disabled={needsAdmission === undefined}
          dialog={needsAdmission ? <AdmitDialog name={name} /> : props.replacement}
        >
          Replace {name}
        </ActionButton>
      </div>
    </Dialog>
  );
}
