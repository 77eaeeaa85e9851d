/** The IPC messages between the test and a member's process, and their parsers. */
import type { Routes } from '@microcluster/nest/testing-seam';
import type { MemberPlan } from '../cluster-member.js';
import type { ProcessDaemonArgs } from './member-launch.js';
import type { ModuleExports } from './module-file.js';

/** The first message, which says what the process should run. */
export interface Start {
  readonly type: 'start';
  readonly plan: MemberPlan;
  readonly application: ModuleExports;
  readonly daemon: ProcessDaemonArgs;
  readonly routes: Routes;
}

/** From the test to the member. */
export type ToMember =
  | Start
  /** The response to an address request. */
  | { readonly type: 'address'; readonly purpose: string; readonly address: string }
  /** Requests whether the member is the database leader. */
  | { readonly type: 'leads'; readonly request: number };

/** From the member to the test. */
export type FromMember =
  | { readonly type: 'started' }
  | { readonly type: 'failed'; readonly reason: string }
  /** Requests a listen address. */
  | { readonly type: 'address'; readonly purpose: string }
  | { readonly type: 'leads'; readonly request: number; readonly leads: boolean };

/** @throws TypeError if `value` is not a valid message to a member */
export function parseToMember(value: unknown): ToMember {
  const fields = fieldsOf(value);
  switch (fields['type']) {
    case 'start': {
      const plan = fieldsOf(fields['plan']);
      const application = fieldsOf(fields['application']);
      return {
        type: 'start',
        plan: {
          number: numberIn(plan, 'number'),
          name: textIn(plan, 'name'),
          address: textIn(plan, 'address'),
          stateDir: textIn(plan, 'stateDir'),
        },
        application: {
          url: textIn(application, 'url'),
          module: textIn(application, 'module'),
          ...('override' in application && { override: textIn(application, 'override') }),
          ...('configure' in application && { configure: textIn(application, 'configure') }),
        },
        // The daemon validates its settings itself.
        daemon: fieldsOf(fields['daemon']),
        routes: textsIn(fieldsOf(fields['routes'])),
      };
    }
    case 'address':
      return {
        type: 'address',
        purpose: textIn(fields, 'purpose'),
        address: textIn(fields, 'address'),
      };
    case 'leads':
      return { type: 'leads', request: numberIn(fields, 'request') };
    default:
      return unexpected('type');
  }
}

/** @throws TypeError if `value` is not a valid message from a member */
export function parseFromMember(value: unknown): FromMember {
  const fields = fieldsOf(value);
  switch (fields['type']) {
    case 'started':
      return { type: 'started' };
    case 'failed':
      return { type: 'failed', reason: textIn(fields, 'reason') };
    case 'address':
      return { type: 'address', purpose: textIn(fields, 'purpose') };
    case 'leads':
      return {
        type: 'leads',
        request: numberIn(fields, 'request'),
        leads: fields['leads'] === true,
      };
    default:
      return unexpected('type');
  }
}

type Fields = Readonly<Record<string, unknown>>;

function unexpected(what: string): never {
  throw new TypeError(`The field "${what}" of a message is missing or of the wrong type`);
}

function fieldsOf(value: unknown): Fields {
  if (typeof value !== 'object' || value === null) return unexpected('type');
  return Object.fromEntries(Object.entries(value));
}

function textIn(fields: Fields, name: string): string {
  const value = fields[name];
  return typeof value === 'string' ? value : unexpected(name);
}

function numberIn(fields: Fields, name: string): number {
  const value = fields[name];
  return typeof value === 'number' ? value : unexpected(name);
}

function textsIn(fields: Fields): Record<string, string> {
  return Object.fromEntries(Object.keys(fields).map((name) => [name, textIn(fields, name)]));
}
