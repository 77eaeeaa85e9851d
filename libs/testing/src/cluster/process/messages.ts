/** The IPC messages between the test and a member's process, and their parsers. */
import { parsers } from '@microcluster/dqlite/internal';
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

const { anyObject, boolean, number, object, optional, string, stringMap, union } = parsers;

export const parseToMember: parsers.Parser<ToMember> = union<ToMember>('type', {
  start: {
    plan: object<MemberPlan>({ number, name: string, address: string, stateDir: string }),
    application: object<ModuleExports>({
      url: string,
      module: string,
      override: optional(string),
      configure: optional(string),
    }),
    // The daemon validates its settings itself.
    daemon: anyObject,
    routes: stringMap,
  },
  address: { purpose: string, address: string },
  leads: { request: number },
});

export const parseFromMember: parsers.Parser<FromMember> = union<FromMember>('type', {
  started: {},
  failed: { reason: string },
  address: { purpose: string },
  leads: { request: number, leads: boolean },
});
