import type { Signal } from '@preact/signals';
import { createContext, type ComponentChildren, type JSX, type SubmitEventHandler } from 'preact';
import { useContext, useEffect, useId, useRef } from 'preact/hooks';
import { messageOf, type ApiError } from '../api/client.js';

/** The error of a form, if it concerns one field. */
export const FieldErrorContext = createContext<ApiError | undefined>(undefined);

/** The form's error if it concerns the field `name`. */
function useFieldError(name: string | undefined): ApiError | undefined {
  const error = useContext(FieldErrorContext);
  return error?.field === name ? error : undefined;
}

function FieldError({ id, error }: { readonly id: string; readonly error: ApiError }): JSX.Element {
  return (
    <p id={id} class="field-error" role="alert">
      {messageOf(error)}
    </p>
  );
}

/** Labels the `input`, `select` or `textarea` that it contains. */
export function Field(props: {
  readonly label: string;
  /** Shows the form's error if it has this `field`. */
  readonly name?: string;
  readonly hint?: ComponentChildren;
  readonly children: ComponentChildren;
}): JSX.Element {
  const error = useFieldError(props.name);
  const label = useRef<HTMLLabelElement>(null);
  const id = useId();
  useEffect(() => {
    const control = label.current?.control;
    if (error === undefined || !control) return undefined;
    control.setAttribute('aria-invalid', 'true');
    control.setAttribute('aria-describedby', id);
    control.focus();
    return () => ['aria-invalid', 'aria-describedby'].forEach((it) => control.removeAttribute(it));
  }, [error]);
  return (
    <div class="field">
      <label ref={label}>
        <span>{props.label}</span>
        {props.children}
      </label>
      {error !== undefined && <FieldError id={id} error={error} />}
      {props.hint !== undefined && <p class="muted">{props.hint}</p>}
    </div>
  );
}

/** An input for a name or a code, which the browser neither completes nor capitalizes. `entered` receives its text. */
export function TextInput({
  entered,
  ...attributes
}: JSX.IntrinsicElements['input'] & { readonly entered?: Signal<string> }): JSX.Element {
  return (
    <input
      autocomplete="off"
      autocapitalize="off"
      onInput={entered && ((event) => (entered.value = event.currentTarget.value))}
      {...attributes}
    />
  );
}

/** A form's `onSubmit`, which passes the values of the named fields to `submit` instead of leaving the page. */
export function withValues(
  submit: (values: FormData) => unknown,
): SubmitEventHandler<HTMLFormElement> {
  return (event) => {
    event.preventDefault();
    submit(new FormData(event.currentTarget));
  };
}

/** Checkboxes that together are one field of a form. */
export function FieldGroup(props: {
  readonly label: string;
  /** Shows the form's error if it has this `field`. */
  readonly name: string;
  readonly children: ComponentChildren;
}): JSX.Element {
  const error = useFieldError(props.name);
  const id = useId();
  return (
    <fieldset class="field" aria-describedby={error && id}>
      <legend>{props.label}</legend>
      <div class="options" tabIndex={0}>
        {props.children}
      </div>
      {error !== undefined && <FieldError id={id} error={error} />}
    </fieldset>
  );
}

/** A few exclusive options, such as the range of a chart. */
export function Choice<Value extends string>(props: {
  readonly label: string;
  /** The text of each option. */
  readonly options: Readonly<Record<Value, string>>;
  readonly selected: { value: Value };
}): JSX.Element {
  return (
    <div class="choice" role="group" aria-label={props.label}>
      {(Object.keys(props.options) as Value[]).map((value) => (
        <button
          key={value}
          type="button"
          aria-pressed={value === props.selected.value}
          onClick={() => (props.selected.value = value)}
        >
          {props.options[value]}
        </button>
      ))}
    </div>
  );
}
