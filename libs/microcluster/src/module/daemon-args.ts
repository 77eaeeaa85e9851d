/** The options of `MicroclusterModule`: the daemon's settings and its hooks. */
import type { LifecycleHooks } from '../cluster/hooks/lifecycle-hooks.js';
import type { DynamicSettings, StaticDaemonArgs } from '../settings/daemon-settings.js';

/** The options that a `forRootAsync` factory can return. */
export interface DynamicDaemonArgs extends DynamicSettings {
  /** [Cluster hooks](hooks.md) as functions, by name. Default: none. */
  readonly hooks?: LifecycleHooks;
}

/** All options of `MicroclusterModule.forRoot()`. */
export interface DaemonArgs extends StaticDaemonArgs, Omit<DynamicDaemonArgs, 'servers'> {}

/** The options of `MicroclusterModule.forRoot()`. Another name for {@link DaemonArgs}. */
export type MicroclusterModuleOptions = DaemonArgs;
