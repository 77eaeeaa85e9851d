/** Machines and answers for the tests of formation. */
import type { FounderContact, Self } from './decide-formation.js';
import type { Answer, Contact } from './messages.js';

const founderOf = (name: string) => ({ name, address: `${name}.lan:8443` });

export const FOUNDERS = ['n1', 'n2', 'n3'].map(founderOf);

/** A blank machine with the same settings as all others, except for `changes`. */
export function machineOf(name: string, changes: Partial<Answer> = {}): Self {
  return {
    name,
    machine: `machine-${name}`,
    founders: 'n1,n2,n3',
    release: 'schema 6/1',
    version: '1.0.0',
    witness: false,
    standing: { kind: 'blank' },
    ...changes,
  };
}

/** The founder `name` has answered. */
export function answerOf(name: string, changes: Partial<Answer> = {}): FounderContact {
  return contactOf(name, { kind: 'answered', answer: machineOf(name, changes) });
}

export function contactOf(name: string, contact: Contact): FounderContact {
  return { founder: founderOf(name), contact };
}
