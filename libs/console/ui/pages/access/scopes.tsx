/** Asks for the name and the scopes of a new credential. */
import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { Field } from '../../components/field.js';

const PRESETS = {
  viewer: 'Reads the status, events and jobs, but no application data.',
  operator: 'Also transfers leadership, runs and pauses jobs, and breaks locks.',
  admin: 'Can do everything, including SQL, backups and the removal of members.',
};

export interface Grant {
  readonly name: string;
  readonly scopes: readonly string[];
  /** The fields that edit the name and the scopes. */
  readonly fields: JSX.Element;
}

export function useGrant(nameHint: string): Grant {
  const name = useSignal('');
  const scopes = useSignal('viewer');
  const hint = Object.entries(PRESETS).find(([preset]) => preset === scopes.value.trim())?.[1];
  const fields = (
    <>
      <Field label="Name" hint={nameHint}>
        <input
          required
          autocomplete="off"
          autocapitalize="off"
          onInput={(event) => (name.value = event.currentTarget.value)}
        />
      </Field>
      <Field
        label="Scopes"
        hint={`${hint ?? ''} Enter viewer, operator, admin, or a list such as status, backup.`}
      >
        <input
          required
          autocomplete="off"
          autocapitalize="off"
          value={scopes.value}
          onInput={(event) => (scopes.value = event.currentTarget.value)}
        />
      </Field>
    </>
  );
  return { name: name.value.trim(), scopes: scopes.value.split(/[\s,]+/).filter(Boolean), fields };
}
