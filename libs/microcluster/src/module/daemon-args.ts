/** What a user passes to `MicroclusterModule.forRoot`: the settings of one daemon, and its hooks. */
import type { LifecycleHooks } from '../cluster/hooks/lifecycle-hooks.js';
import type { DynamicSettings, StaticDaemonArgs } from '../settings/daemon-settings.js';

/** The settings that a factory of `forRootAsync` may produce. */
export interface DynamicDaemonArgs extends DynamicSettings {
  /** Functions called at the points of cluster life; decorated providers are the other way to say it. Default: none. */
  readonly hooks?: LifecycleHooks;
}

/** All settings of a daemon. */
export interface DaemonArgs extends StaticDaemonArgs, Omit<DynamicDaemonArgs, 'servers'> {}

/** The options of `MicroclusterModule.forRoot()`. Another name for {@link DaemonArgs}. */
export type MicroclusterModuleOptions = DaemonArgs;
