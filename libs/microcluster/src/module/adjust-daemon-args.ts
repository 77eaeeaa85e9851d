/** Lets flags, a testing module or a migration dry run change the application's options before they are validated. */
import type { ValueProvider } from '@nestjs/common';
import { AsyncScopes } from '@microcluster/dqlite/internal';
import type { Routes } from '../settings/network-routes.js';
import type { DaemonArgs } from './daemon-args.js';

/** Options that have been adjusted for a test or a dry run. */
export interface AdjustedDaemonArgs extends DaemonArgs {
  readonly routes?: Routes;
  readonly moveManagementTo?: string;
  readonly allowTmpfs?: boolean;
}

/** Returns the options to use instead of `args`. */
export type DaemonArgsAdjustment = (
  args: DaemonArgs,
) => AdjustedDaemonArgs | Promise<AdjustedDaemonArgs>;

/** The injection token of the adjustment. `@microcluster/testing` overrides its provider. */
export const DAEMON_ARGS_ADJUSTMENT = Symbol.for('@microcluster/nest:daemon-args-adjustment');

const adjustments = new AsyncScopes<DaemonArgsAdjustment>();

/** Leaves the options unchanged, except within {@link withAdjustment}. */
export const DEFAULT_ADJUSTMENT: ValueProvider<DaemonArgsAdjustment> = {
  provide: DAEMON_ARGS_ADJUSTMENT,
  useValue: (args) => adjustments.get()?.(args) ?? args,
};

/** Applies `adjustment` to the options of every application that `work` creates. */
export function withAdjustment<T>(
  adjustment: DaemonArgsAdjustment,
  work: () => Promise<T>,
): Promise<T> {
  return adjustments.run(adjustment, work);
}
