/** The form that creates a cluster, joins one, adds the first administrator, or installs an update. */
import type { SetupStatus } from '@microcluster/nest/client';
import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { useEffect } from 'preact/hooks';
import { ApiError, fieldError, messageOf } from '../../api/client.js';
import { installUpdate, runSetup } from '../../api/setup.js';
import { Button } from '../../components/button.js';
import { Choice, Field, FieldErrorContext, TextInput, withValues } from '../../components/field.js';
import { NewPasswordFields, newPasswordIn } from '../../components/new-password.js';
import { Notice } from '../../components/notice.js';
import { href } from '../../shell/router.js';
import { nameAdvice } from '../members/name-advice.js';
import { FailureNotice } from '../updates/failure-notice.js';
import { transfer, UploadForm } from '../updates/upload-form.js';

const LOST = 'The connection to this machine was interrupted. Try again.';
/** Matches the `browser` text of the reason `RELEASE_DIFFERS`. */
const RELEASE_DIFFERS = /run different releases/;
const CHOICES = {
  bootstrap: 'Create a cluster',
  join: 'Join a cluster',
  rebuild: 'Rebuild from a backup',
};
const WITH_UPDATE = { ...CHOICES, update: 'Install an update' };
const BUTTONS = {
  bootstrap: 'Create cluster',
  join: 'Join cluster',
  rebuild: 'Rebuild cluster',
  administrator: 'Add administrator',
};
const NAME_HINTS = {
  bootstrap: undefined,
  join: 'It must be the name that you entered in “Add member”.',
  rebuild: 'Use a name from the lost cluster, because a restore matches members by name.',
};

interface FormProps {
  readonly status: SetupStatus;
  /** A hidden form keeps its values for a retry. */
  readonly isHidden: boolean;
}

export function SetupForm(props: FormProps): JSX.Element {
  const { stage, update, attempt } = props.status;
  const choice = useSignal<keyof typeof WITH_UPDATE>(attempt?.operation ?? 'bootstrap');
  // Follow an operation that another tab has started.
  useEffect(() => {
    if (attempt !== undefined) choice.value = attempt.operation;
  }, [attempt?.operation, stage]);
  const operation = stage === 'administrator' ? stage : choice.value;
  return (
    <div class="stack padded" hidden={props.isHidden}>
      {operation !== 'administrator' && transfer.value === undefined && (
        <>
          {update && <p>This machine runs version {update.version}.</p>}
          {update?.failure && (
            <>
              <h2>The update has failed</h2>
              <FailureNotice {...update.failure} />
            </>
          )}
          <Choice<string>
            label="Operation"
            options={update ? WITH_UPDATE : CHOICES}
            selected={choice}
          />
        </>
      )}
      {operation === 'update' ? (
        <UploadForm submit="Install" send={installUpdate} />
      ) : (
        <ClusterForm {...props} operation={operation} />
      )}
    </div>
  );
}

function ClusterForm(props: FormProps & { readonly operation: keyof typeof BUTTONS }): JSX.Element {
  const { status, operation } = props;
  const error = useSignal<unknown>(undefined);
  // Show an error only on the form of its operation.
  useEffect(() => void (error.value = undefined), [operation]);
  const isAttempted = operation === 'administrator' || operation === status.attempt?.operation;
  const reported = (isAttempted && status.failure) || undefined;
  const submit = async (values: FormData): Promise<void> => {
    const value = (name: string): string => String(values.get(name)).trim();
    error.value = undefined;
    try {
      const fields = {
        ...(operation !== 'administrator' && { name: value('name'), address: value('address') }),
        ...(operation === 'join'
          ? { token: value('token') }
          : { user: value('username'), password: newPasswordIn(values) }),
      };
      // The Overview says what to do next, whichever start page the application has.
      location.hash = href('overview');
      if (operation === 'rebuild') await runSetup('bootstrap', { ...fields, rebuild: true });
      else await runSetup(operation, fields);
    } catch (failure) {
      const rejection = failure instanceof ApiError ? failure : undefined;
      if (rejection?.field === 'name') error.value = fieldError('name', nameAdvice(value('name')));
      // After a conflict, the status shows what the other tab has started.
      else if (rejection?.status !== 409) error.value = failure;
    }
  };
  const inField =
    error.value instanceof ApiError && error.value.field !== undefined ? error.value : undefined;
  // The operation continues without its request, so the machine knows the outcome of one that got no response.
  const isLost = error.value instanceof ApiError && error.value.status === 0;
  const failure = isLost ? (reported ?? LOST) : (error.value ?? reported);
  return (
    <form class="stack" method="post" onSubmit={withValues(submit)}>
      <FieldErrorContext.Provider value={props.isHidden ? undefined : inField}>
        {operation === 'administrator' ? (
          <p>
            The cluster exists, but the setup was interrupted before it added the administrator.
          </p>
        ) : (
          <>
            {operation === 'rebuild' && (
              <p>
                Choose this on the first machine if all machines of a cluster are lost. The
                application starts only after you have added the other machines and restored a
                backup.
              </p>
            )}
            <MemberFields status={status} nameHint={NAME_HINTS[operation]} />
          </>
        )}
        {operation === 'join' ? <TokenField /> : <AdministratorFields />}
      </FieldErrorContext.Provider>
      {failure !== undefined && inField === undefined && (
        <Notice tone="critical">
          {messageOf(failure)}
          {status.update !== undefined &&
            RELEASE_DIFFERS.test(messageOf(failure)) &&
            ' If this machine has the older release, choose “Install an update”, and upload the file of the cluster’s version.'}
        </Notice>
      )}
      <Button type="submit" variant="primary">
        {BUTTONS[operation]}
      </Button>
    </form>
  );
}

function MemberFields(props: {
  readonly status: SetupStatus;
  readonly nameHint: string | undefined;
}): JSX.Element {
  const { name, addresses, attempt } = props.status;
  const chosen = useSignal<string | undefined>(undefined);
  const address =
    addresses.find((it) => it === (chosen.value ?? attempt?.address)) ??
    addresses.find((it) => it.startsWith(`${location.hostname}:`)) ??
    addresses[0];
  return (
    <>
      <Field label="Name of this machine" name="name" hint={props.nameHint}>
        <TextInput name="name" required defaultValue={attempt?.name ?? name} spellcheck={false} />
      </Field>
      <Field
        label="Address"
        name="address"
        hint={
          address === undefined
            ? 'This machine has no address that the other machines can reach. Connect it to their network.'
            : 'The other machines connect to it. If it comes from DHCP, reserve it there.'
        }
      >
        <select
          name="address"
          required
          value={address}
          onChange={(event) => (chosen.value = event.currentTarget.value)}
        >
          {addresses.map((offered) => (
            <option key={offered}>{offered}</option>
          ))}
        </select>
      </Field>
    </>
  );
}

function TokenField(): JSX.Element {
  return (
    <Field
      label="Join token"
      name="token"
      hint="In the console of a member, open Members, and choose “Add member”."
    >
      <textarea name="token" required rows={5} autocapitalize="off" spellcheck={false} />
    </Field>
  );
}

function AdministratorFields(): JSX.Element {
  return (
    <>
      <Field
        label="Administrator"
        name="user"
        hint="The name for the login, such as alice or an email address."
      >
        <TextInput name="username" required autocomplete="username" spellcheck={false} />
      </Field>
      <NewPasswordFields label="Password" />
    </>
  );
}
