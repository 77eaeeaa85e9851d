/** The control of one field of a `@ConsoleAction()`. */
import type { JSX } from 'preact';
import type { FieldValue, PageField } from '../../../src/pages/pages.types.js';

/** An empty field has the value `''`, whatever its type. A number stays text, which keeps all its digits. */
export type Entered = FieldValue | File;

export function ActionInput(props: {
  readonly field: PageField;
  readonly initial: Entered;
  readonly value: Entered;
  readonly onChange: (value: Entered) => void;
}): JSX.Element {
  const { field, initial, onChange } = props;
  const { type, required } = field;
  if (type === 'checkbox') {
    return (
      <input
        type="checkbox"
        defaultChecked={initial === true}
        onChange={(event) => onChange(event.currentTarget.checked)}
      />
    );
  }
  if (type === 'file') {
    return (
      <input
        type="file"
        required={required}
        onChange={(event) => onChange(event.currentTarget.files?.[0] ?? '')}
      />
    );
  }
  if (type === 'select') {
    // A prefilled value stays visible if it is no longer a choice.
    const choices = new Set([...field.choices, String(initial)].filter(Boolean));
    return (
      <select
        required={required}
        value={String(props.value)}
        onChange={(event) => onChange(event.currentTarget.value)}
      >
        {(initial === '' || !required) && <option value="" aria-label="No selection" />}
        {[...choices].map((choice) => (
          <option key={choice} value={choice}>
            {choice}
          </option>
        ))}
      </select>
    );
  }
  const text = {
    required,
    defaultValue: String(initial),
    onInput: ({ currentTarget: { value } }: { currentTarget: { value: string } }) =>
      onChange(value),
  };
  if (type === 'multiline') {
    return <textarea rows={6} autocapitalize="off" spellcheck={false} {...text} />;
  }
  if (type === 'number') return <input type="number" step="any" {...text} />;
  if (type === 'password') return <input type="password" autoComplete="new-password" {...text} />;
  return <input type="text" autoComplete="off" {...text} />;
}
