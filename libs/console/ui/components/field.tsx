import type { ComponentChildren, JSX } from 'preact';

/** Labels the `input`, `select` or `textarea` that it contains. */
export function Field(props: {
  readonly label: string;
  readonly hint?: ComponentChildren;
  readonly children: ComponentChildren;
}): JSX.Element {
  return (
    <div class="field">
      <label>
        <span>{props.label}</span>
        {props.children}
      </label>
      {props.hint !== undefined && <p class="muted">{props.hint}</p>}
    </div>
  );
}

/** A few exclusive options, such as the range of a chart. */
export function Choice<Value extends string>(props: {
  readonly label: string;
  /** The text of each option. */
  readonly options: Readonly<Record<Value, string>>;
  readonly value: Value;
  readonly onChange: (value: Value) => void;
}): JSX.Element {
  return (
    <div class="choice" role="group" aria-label={props.label}>
      {(Object.keys(props.options) as Value[]).map((value) => (
        <button
          key={value}
          type="button"
          aria-pressed={value === props.value}
          onClick={() => props.onChange(value)}
        >
          {props.options[value]}
        </button>
      ))}
    </div>
  );
}
