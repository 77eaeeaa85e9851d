/** The types of the injection tokens that are not classes. */
import type { DqliteDataSource } from '@microcluster/dqlite';
import type { FORMATION } from '../../cluster/formation/formation-status.js';
import type { Formation } from '../../cluster/formation/formation.js';
import type { FAILPOINT_ACTION, FailpointAction } from '../../cluster/member/failpoints.js';
import type { EventLogger } from '../../errors/log-events.js';
import type {
  FORWARD_TO_TARGET,
  ForwardToTarget,
} from '../../http/access/proxy-target.interceptor.js';
import type { HealthDeps } from '../../operations/health/readiness-probe.js';
import type { ManagementDefaults, ManagementOptions } from '../../settings/management-settings.js';
import type { DAEMON_ARGS, ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import type { DAEMON_ARGS_ADJUSTMENT, DaemonArgsAdjustment } from '../adjust-daemon-args.js';

/** Token of the data source that the framework and migrations use. Applications cannot inject it. */
export const INTERNAL_DATA_SOURCE = Symbol('internal data source');

/** Token of the daemon's event logger, which is `logger` of its options. */
export const LOGGER = Symbol('daemon logger');

/** Token of the dependencies that `Health` and `ReadinessProbe` share. */
export const HEALTH_DEPS = Symbol('health dependencies');

/** Token of whether anything on this member accepts sessions and API tokens. They and the audit log cost nothing otherwise. */
export const ACCEPTS_CREDENTIALS = Symbol('accepts credentials');

/** Token of what the factory of `forManagementAsync()` has returned. Only an application with that call provides it. */
export const CREATED_MANAGEMENT = 'the options of MicroclusterModule.forManagementAsync()';

/** Token of the management settings and scopes that all modules declare. */
export const DECLARED_MANAGEMENT = 'the settings of the management server';

/** What each token injects. `provide` injects a symbol or a string that is missing here as `unknown`. */
export interface TokenTypes {
  [ACCEPTS_CREDENTIALS]: boolean;
  [CREATED_MANAGEMENT]: ManagementOptions;
  [DAEMON_ARGS]: ParsedDaemonArgs;
  [DAEMON_ARGS_ADJUSTMENT]: DaemonArgsAdjustment;
  [DECLARED_MANAGEMENT]: readonly ManagementDefaults[];
  [FAILPOINT_ACTION]: FailpointAction;
  [FORMATION]: Formation | null;
  [FORWARD_TO_TARGET]: ForwardToTarget;
  [HEALTH_DEPS]: HealthDeps;
  [INTERNAL_DATA_SOURCE]: DqliteDataSource;
  [LOGGER]: EventLogger;
}
