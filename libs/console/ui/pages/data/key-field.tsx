import type { JSX } from 'preact';
import { fieldError, messageOf } from '../../api/client.js';
import { Field } from '../../components/field.js';

export const KEY_FIELD = 'key';

export function KeyField(): JSX.Element {
  return (
    <Field
      label="Key file"
      name={KEY_FIELD}
      hint="The browser reads the file. The private key is neither sent nor stored."
    >
      <input type="file" name={KEY_FIELD} required />
    </Field>
  );
}

/** Passes the chosen file to `read`, and attributes its error to the field. */
export function withKeyFile<T>(values: FormData, read: (file: File) => Promise<T>): Promise<T> {
  return read(values.get(KEY_FIELD) as File).catch((error: unknown) => {
    throw fieldError(KEY_FIELD, messageOf(error));
  });
}
