/** Asks for a new password twice. */
import type { JSX } from 'preact';
import { fieldError } from '../api/client.js';
import { Field } from './field.js';

/** Pass it as `fieldNames` to the `ActionDialog`. */
export const NEW_PASSWORD_FIELDS = ['password', 'repeated-password'];

export function NewPasswordFields({ label }: { readonly label: string }): JSX.Element {
  return (
    <>
      <Field
        label={label}
        name="password"
        hint="Use at least 15 characters, such as a few unrelated words."
      >
        <input type="password" name="new-password" required autocomplete="new-password" />
      </Field>
      <Field label="Repeat the password" name="repeated-password">
        <input type="password" name="repeated-password" required autocomplete="new-password" />
      </Field>
    </>
  );
}

/** Tells a password manager whose password the form sets. */
export function HiddenUserName({ name }: { readonly name: string }): JSX.Element {
  return <input hidden readOnly name="username" autocomplete="username" value={name} />;
}

/** @throws ApiError if the two fields differ */
export function newPasswordIn(values: FormData): string {
  const password = String(values.get('new-password'));
  if (password === values.get('repeated-password')) return password;
  throw fieldError('repeated-password', 'The passwords differ');
}
