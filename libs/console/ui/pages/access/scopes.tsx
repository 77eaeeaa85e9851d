/** Asks for the name and the scopes of a new credential or user. */
import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import type { OfferedScope } from '../../../src/access/access.types.js';
import { useResource } from '../../api/resource.js';
import { can } from '../../api/session.js';
import { Field, FieldGroup, TextInput } from '../../components/field.js';
import { Loaded } from '../../components/states.js';

/** In ascending order. Each preset includes the scopes of those before it. */
const PRESETS = new Map([
  ['viewer', 'Reads the status, events and jobs, and what the application shows to viewers.'],
  ['operator', 'Also transfers leadership, runs and pauses jobs, and breaks locks.'],
  ['admin', 'Can do everything, including SQL, backups and the removal of members.'],
]);
const PRESET_NAMES = [...PRESETS.keys()];

/** Pass it as `fieldNames` to the `ActionDialog`. */
export const GRANT_FIELDS = ['name', 'scopes'];

export interface Grant {
  readonly name: string;
  readonly scopes: readonly string[];
  /** The fields that edit the name and the scopes. */
  readonly fields: JSX.Element;
}

export function useGrant(nameHint: string): Grant {
  const name = useSignal('');
  const { scopes, field } = useScopes(['viewer']);
  const fields = (
    <>
      <Field label="Name" name="name" hint={nameHint}>
        <TextInput required entered={name} />
      </Field>
      {field}
    </>
  );
  return { name: name.value.trim(), scopes, fields };
}

/** @param initial presets and scopes. One that the application no longer declares is dropped. */
export function useScopes(initial: readonly string[]): {
  scopes: readonly string[];
  field: JSX.Element;
} {
  const offered = useResource<OfferedScope[]>('core/features/console/scopes');
  const preset = useSignal(PRESET_NAMES.findLast((name) => initial.includes(name)) ?? '');
  const chosen = useSignal(initial.filter((name) => !PRESETS.has(name)));
  const isInPreset = (scope: OfferedScope): boolean =>
    PRESET_NAMES.indexOf(scope.preset) <= PRESET_NAMES.indexOf(preset.value);
  const added = chosen.value.filter(
    (name) => offered.data?.some((scope) => scope.name === name && !isInPreset(scope)) ?? true,
  );
  const checkbox = (scope: OfferedScope): JSX.Element => {
    const { name, description } = scope;
    const isAdded = added.includes(name);
    return (
      <Field key={name} label={name} hint={`${description}.`}>
        <input
          type="checkbox"
          checked={isAdded || isInPreset(scope)}
          disabled={isInPreset(scope) || !can(name)}
          onChange={() => {
            chosen.value = isAdded ? added.filter((other) => other !== name) : [...added, name];
          }}
        />
      </Field>
    );
  };
  const field = (
    <>
      <Field
        label="Preset"
        hint={PRESETS.get(preset.value) ?? 'Has only the scopes that you select.'}
      >
        <select
          value={preset.value}
          onChange={(event) => (preset.value = event.currentTarget.value)}
        >
          {PRESET_NAMES.map((name) => (
            <option key={name}>{name}</option>
          ))}
          <option value="">None</option>
        </select>
      </Field>
      <FieldGroup label="Scopes" name="scopes">
        <Loaded resource={offered}>{(scopes) => scopes.map(checkbox)}</Loaded>
      </FieldGroup>
    </>
  );
  return { scopes: preset.value === '' ? added : [preset.value, ...added], field };
}
