import type { JSX } from 'preact';
import { changePassword } from '../api/session.js';
import { ActionDialog } from '../components/action.js';
import { Field } from '../components/field.js';
import {
  HiddenUserName,
  NEW_PASSWORD_FIELDS,
  NewPasswordFields,
  newPasswordIn,
} from '../components/new-password.js';

export function ChangePasswordDialog({ name }: { readonly name: string }): JSX.Element {
  return (
    <ActionDialog
      title="Change your password"
      confirm="Change password"
      command={undefined}
      fieldNames={['current_password', ...NEW_PASSWORD_FIELDS]}
      run={async (values) => {
        await changePassword(String(values.get('current-password')), newPasswordIn(values));
        return 'Changed your password.';
      }}
    >
      <p>Your other sessions end. The API tokens that you have created keep working.</p>
      <HiddenUserName name={name} />
      <Field label="Current password" name="current_password">
        <input type="password" name="current-password" required autocomplete="current-password" />
      </Field>
      <NewPasswordFields label="New password" />
    </ActionDialog>
  );
}
