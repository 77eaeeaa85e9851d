/** Adds and removes a list's filters, which are parameters of the URL such as `contains.name=db`. */
import type { ListFilter } from '@microcluster/nest/lists';
import { useSignal } from '@preact/signals';
import { ListFilterPlus, X } from 'lucide-preact';
import type { JSX } from 'preact';
import { formatTime } from '../../format.js';
import { parameters, setParameters } from '../../shell/parameters.js';
import { Button } from '../button.js';
import { closeDialog, Dialog, openDialog } from '../dialog.js';
import { Field, TextInput } from '../field.js';

export interface FilterField {
  /** The name by which the member filters. */
  readonly name: string;
  readonly label: string;
  readonly isTime?: boolean;
  /** The values to suggest. */
  readonly choices?: readonly string[];
}

type Operators = Readonly<Partial<Record<ListFilter['operator'], string>>>;

const OPERATORS: Operators = {
  contains: 'contains',
  is: 'is',
  not: 'is not',
  min: 'is at least',
  max: 'is at most',
};
const TIME_OPERATORS: Operators = { min: 'from', max: 'until' };
/** A time in UTC, up to its minutes. */
const TIME_LENGTH = '2030-01-31T12:00'.length;

export function filtersIn(query: URLSearchParams): [name: string, value: string][] {
  return [...query].filter(([name]) => name.includes('.'));
}

export function Filters({ fields }: { readonly fields: readonly FilterField[] }): JSX.Element {
  const [first] = fields;
  return (
    <>
      {first !== undefined && (
        <Button
          small
          icon={ListFilterPlus}
          onClick={() => openDialog(<FilterDialog fields={fields} first={first} />)}
        >
          Add filter
        </Button>
      )}
      {filtersIn(parameters.value).map(([name, value]) => {
        const text = describe(name, value, fields);
        const remove = (): void => setParameters({ [name]: undefined, offset: undefined });
        return (
          <span key={name} class="filter">
            <span>{text}</span>
            <Button
              variant="quiet"
              small
              icon={X}
              label={`Remove the filter ${text}`}
              onClick={remove}
            />
          </span>
        );
      })}
    </>
  );
}

function describe(name: string, value: string, fields: readonly FilterField[]): string {
  const column = name.slice(name.indexOf('.') + 1);
  const { label = column, isTime = false } = fields.find((field) => field.name === column) ?? {};
  const [, words = ''] =
    Object.entries({ ...OPERATORS, ...(isTime && TIME_OPERATORS) }).find(([operator]) =>
      name.startsWith(`${operator}.`),
    ) ?? [];
  const shown = isTime && value.length === TIME_LENGTH ? formatTime(`${value}Z`) : value;
  return `${label} ${words} ${shown || 'empty'}`;
}

function FilterDialog(props: {
  readonly fields: readonly FilterField[];
  readonly first: FilterField;
}): JSX.Element {
  const field = useSignal(props.first);
  const { name, isTime = false, choices = [] } = field.value;
  const add = (form: FormData): void => {
    const text = String(form.get('value'));
    const value = isTime ? new Date(text).toISOString().slice(0, TIME_LENGTH) : text;
    setParameters({ [`${String(form.get('operator'))}.${name}`]: value, offset: undefined });
    closeDialog();
  };
  const footer = (
    <>
      <Button onClick={closeDialog}>Cancel</Button>
      <Button type="submit" variant="primary">
        Apply
      </Button>
    </>
  );
  return (
    <Dialog title="Add filter" footer={footer} onSubmit={add}>
      <Field label="Column">
        <select
          onChange={({ currentTarget }) =>
            (field.value = props.fields[currentTarget.selectedIndex] ?? props.first)
          }
        >
          {props.fields.map((it) => (
            <option key={it.name}>{it.label}</option>
          ))}
        </select>
      </Field>
      <Field label="Condition">
        <select name="operator" key={isTime}>
          {Object.entries(isTime ? TIME_OPERATORS : OPERATORS).map(([operator, words]) => (
            <option key={operator} value={operator}>
              {words}
            </option>
          ))}
        </select>
      </Field>
      {isTime ? (
        <Field key="time" label="Value">
          <input name="value" type="datetime-local" max="9998-12-31T23:59" required />
        </Field>
      ) : (
        <Field
          label="Value"
          hint="Only “contains” ignores case. “Is” without a value finds empty cells."
        >
          <TextInput name="value" list="filter-choices" maxLength={200} />
        </Field>
      )}
      <datalist id="filter-choices">
        {choices.map((choice) => (
          <option key={choice}>{choice}</option>
        ))}
      </datalist>
    </Dialog>
  );
}
