/** Removes a member after a dry run. */
import { useSignal } from '@preact/signals';
import type {
  Login,
  MemberRemovalPlan,
  RemovalReply,
  SkippedStep,
} from '@microcluster/nest/client';
import type { ComponentChildren, JSX, VNode } from 'preact';
import { APPLICATION_TIMEOUT_MS, path, request, token } from '../../api/client.js';
import { useOverview } from '../../api/overview.js';
import { useLoader, useResource } from '../../api/resource.js';
import { session, sessionCheck } from '../../api/session.js';
import { continueAfterReset } from '../../api/setup.js';
import { HAS_SETUP } from '../../branding.js';
import { ActionButton, ActionDialog } from '../../components/action.js';
import { Advice, Command } from '../../components/command.js';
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
  // A removal ends the sessions that its member has signed, such as one that has continued at the virtual address.
  const isSigner = session.value?.kind === 'session' && session.value.member === name;
  const needsMove = isSigner && overview !== undefined && !isServing;
  const move = useLoader(needsMove ? 'session' : undefined, moveSession);
  const isMoving = needsMove && move.data === undefined && move.error === undefined;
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
      disabled={
        isMoving ||
        plan.data === undefined ||
        plan.error !== undefined ||
        typed.value.trim() !== name
      }
      command={microctl('cluster', 'remove', name, ...(force ? ['--force'] : []))}
      run={() => remove(props, { force, isServing })}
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
      {needsMove && !isMoving && (
        <Notice tone="warning">
          You have logged in on {name}, so the removal ends your session. Log in again afterwards.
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

/** Has the serving member sign the session. */
async function moveSession(signal: AbortSignal): Promise<true> {
  const moved = await request<Login>('POST', 'core/1.0/sessions/current/token', { signal });
  token.set(moved.token);
  sessionCheck.set(moved.session);
  return true;
}

async function remove(
  props: RemovalProps,
  { force, isServing }: { readonly force: boolean; readonly isServing: boolean },
): Promise<string | VNode> {
  const { name } = props;
  const showsSetup = HAS_SETUP && !force;
  const { skipped = [], setup_link: link } = await request<RemovalReply>(
    'DELETE',
    path`core/1.0/cluster/${name}?force=${force ? 1 : 0}&setup_link=${showsSetup ? 1 : 0}`,
    { timeoutMs: APPLICATION_TIMEOUT_MS },
  );
  if (isServing && link !== undefined) continueAfterReset(name, link);
  else if (force || showsSetup || skipped.length > 0)
    return (
      <RemovedDialog {...props} skipped={skipped}>
        {showsSetup && <SetupLink name={name} link={link} />}
      </RemovedDialog>
    );
  return `Removed ${name}.`;
}

/** @param props.link `undefined` unless the user is an administrator, and the machine has reported it */
function SetupLink(props: {
  readonly name: string;
  readonly link: string | undefined;
}): JSX.Element {
  const { name, link = '' } = props;
  return /^https?:\/\//.test(link) ? (
    <section aria-label="New setup link" class="setup-link">
      <Notice>
        {name} now shows its setup page. Keep this link until the machine is in a cluster again:{' '}
        <a href={link} target="_blank" rel="noreferrer">
          {link}
        </a>
      </Notice>
    </section>
  ) : (
    <>
      <p>The setup page of {name} needs the code on the machine's label, or a new link.</p>
      <Command label={`To get a link, run this on ${name}`} text={microctl('console')} />
    </>
  );
}

/** A forced removal is usually the first half of a replacement, so this offers the second. */
function RemovedDialog(
  props: RemovalProps & {
    readonly skipped: readonly SkippedStep[];
    readonly children: ComponentChildren;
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
      {props.children}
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
