/** The providers that make up a daemon. A testing module can override any of them by its class. */
import type { Provider } from '@nestjs/common';
import { AUDIT_PROVIDERS } from './audit.providers.js';
import { BACKUP_PROVIDERS } from './backup.providers.js';
import { CERTIFICATE_PROVIDERS } from './certificate.providers.js';
import { CREDENTIAL_PROVIDERS } from './credential.providers.js';
import { DATABASE_PROVIDERS } from './database.providers.js';
import { EVENT_PROVIDERS } from './event.providers.js';
import { EXTENSION_PROVIDERS } from './extension.providers.js';
import { FORMATION_PROVIDERS } from './formation.providers.js';
import { HEARTBEAT_PROVIDERS } from './heartbeat.providers.js';
import { MANAGEMENT_PROVIDERS } from './management.providers.js';
import { MEMBER_PROVIDERS } from './member.providers.js';
import { MEMBERSHIP_PROVIDERS } from './membership.providers.js';
import { MONITORING_PROVIDERS } from './monitoring.providers.js';
import { NETWORK_PROVIDERS } from './network.providers.js';
import { REPAIR_PROVIDERS } from './repair.providers.js';
import { RESTORE_PROVIDERS } from './restore.providers.js';
import { STATE_PROVIDERS } from './state.providers.js';
import { STATUS_PROVIDERS } from './status.providers.js';
import { UPDATE_PROVIDERS } from './update.providers.js';
import { USER_PROVIDERS } from './user.providers.js';

/**
 * Nest runs the lifecycle hooks of these providers by their depth in the dependency graph, and in this order within one
 * depth. Changing the dependencies of a provider, or their order, can therefore change the order of hooks, which
 * `daemon.providers.spec.ts` checks.
 */
export const DAEMON_PROVIDERS: Provider[] = [
  ...STATE_PROVIDERS,
  ...NETWORK_PROVIDERS,
  ...DATABASE_PROVIDERS,
  ...MEMBER_PROVIDERS,
  ...MEMBERSHIP_PROVIDERS,
  ...FORMATION_PROVIDERS,
  ...CERTIFICATE_PROVIDERS,
  ...MONITORING_PROVIDERS,
  ...EVENT_PROVIDERS,
  ...HEARTBEAT_PROVIDERS,
  ...BACKUP_PROVIDERS,
  ...RESTORE_PROVIDERS,
  ...AUDIT_PROVIDERS,
  ...EXTENSION_PROVIDERS,
  ...MANAGEMENT_PROVIDERS,
  ...CREDENTIAL_PROVIDERS,
  ...USER_PROVIDERS,
  ...REPAIR_PROVIDERS,
  ...STATUS_PROVIDERS,
  ...UPDATE_PROVIDERS,
];
