/** Lets others change what the application passed to `forRoot`, before it is checked: a testing module, or a trial of it. */
import { AsyncLocalStorage } from 'node:async_hooks';
import type { ValueProvider } from '@nestjs/common';
import type { Routes } from '../settings/network-routes.js';
import type { DaemonArgs } from './daemon-args.js';

/** Settings that have been adjusted for a test. */
export interface AdjustedDaemonArgs extends DaemonArgs {
  readonly routes?: Routes;
}

/** Returns the settings to use instead of `args`. */
export type DaemonArgsAdjustment = (
  args: DaemonArgs,
) => AdjustedDaemonArgs | Promise<AdjustedDaemonArgs>;

/** Token of the adjustment; `@microcluster/testing` overrides its provider. */
export const DAEMON_ARGS_ADJUSTMENT = Symbol.for('@microcluster/nest:daemon-args-adjustment');

const adjustments = new AsyncLocalStorage<DaemonArgsAdjustment>();

/** Outside of tests the settings are used as they were given, but within {@link withAdjustment}. */
export const DEFAULT_ADJUSTMENT: ValueProvider<DaemonArgsAdjustment> = {
  provide: DAEMON_ARGS_ADJUSTMENT,
  useValue: (args) => adjustments.getStore()?.(args) ?? args,
};

/** Makes applications within `work` with other settings. */
export function withAdjustment<T>(adjustment: DaemonArgsAdjustment, work: () => T): T {
  return adjustments.run(adjustment, work);
}
