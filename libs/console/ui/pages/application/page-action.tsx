/** The button and the dialog of a `@ConsoleAction()`. */
import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import type { FieldValue, PageAction, PageField, PageRow } from '../../../src/pages/pages.types.js';
import { ActionButton, ActionDialog } from '../../components/action.js';
import { Field } from '../../components/field.js';
import { fillCommand } from './fill-command.js';
import { runAction, type Listing } from './requests.js';

const MAX_NAME_LENGTH = 60;

interface Props {
  readonly listing: Listing;
  readonly action: PageAction;
  /** Absent for a page action. */
  readonly row?: PageRow;
}

export function PageActionButton(props: Props): JSX.Element {
  const { action, row } = props;
  return (
    <ActionButton
      scope={action.scope}
      small={row !== undefined}
      label={titleOf(props)}
      dialog={<PageActionDialog {...props} />}
    >
      {action.label}
    </ActionButton>
  );
}

function PageActionDialog(props: Props): JSX.Element {
  const { listing, action, row } = props;
  const key = row?.key ?? undefined;
  const input = useSignal(new Map(action.fields.map((field) => [field.name, initialOf(field)])));
  const command =
    action.command === null
      ? undefined
      : fillCommand(action.command, (name) => String(input.value.get(name) ?? key ?? ''));
  const run = async (): Promise<string> => {
    const { message } = await runAction(listing, action.id, {
      ...(key !== undefined && { key }),
      input: Object.fromEntries(input.value),
    });
    return message ?? `${titleOf(props)}: done`;
  };
  const isBare = action.confirm === null && action.fields.length === 0;
  return (
    <ActionDialog
      title={titleOf(props)}
      confirm={action.label}
      danger={action.danger}
      command={command}
      run={run}
    >
      {action.confirm !== null && <p>{action.confirm}</p>}
      {isBare && <p>Do you want to run this action?</p>}
      {action.fields.map((field) => (
        <Field key={field.name} label={labelOf(field)} hint={field.hint ?? undefined}>
          <Input
            field={field}
            value={input.value.get(field.name) ?? ''}
            onChange={(value) => (input.value = new Map(input.value).set(field.name, value))}
          />
        </Field>
      ))}
    </ActionDialog>
  );
}

/** An empty field has the value `''`, whatever its type. */
function Input(props: {
  readonly field: PageField;
  readonly value: FieldValue;
  readonly onChange: (value: FieldValue) => void;
}): JSX.Element {
  const { field, onChange } = props;
  const { type, required } = field;
  const initial = initialOf(field);
  if (type === 'checkbox') {
    return (
      <input
        type="checkbox"
        defaultChecked={initial === true}
        onChange={(event) => onChange(event.currentTarget.checked)}
      />
    );
  }
  if (type === 'select') {
    return (
      <select
        required={required}
        value={String(props.value)}
        onChange={(event) => onChange(event.currentTarget.value)}
      >
        {(initial === '' || !required) && <option value="" aria-label="No selection" />}
        {field.choices.map((choice) => (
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
    onInput: ({ currentTarget: { value } }: { currentTarget: HTMLInputElement }) =>
      onChange(type === 'number' && value !== '' ? Number(value) : value),
  };
  if (type === 'number') return <input type="number" step="any" {...text} />;
  if (type === 'password') return <input type="password" autoComplete="new-password" {...text} />;
  return <input type="text" autoComplete="off" {...text} />;
}

function initialOf(field: PageField): FieldValue {
  return field.default ?? (field.type === 'checkbox' ? false : '');
}

function labelOf({ label, required, type }: PageField): string {
  return required || type === 'checkbox' ? label : `${label} (optional)`;
}

/** A row goes by its first cell, which users recognize more easily than its key. */
function titleOf({ listing, action, row }: Props): string {
  if (row === undefined) return action.label;
  const isName = listing.table.columns[0]?.type === 'text';
  const name = String((isName && row.cells[0]) || row.key);
  const short = name.length > MAX_NAME_LENGTH ? `${name.slice(0, MAX_NAME_LENGTH)}…` : name;
  return `${action.label} ${short}`;
}
