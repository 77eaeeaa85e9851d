/** Lists the endpoint classes of the Core API. */
import type { Type } from '@nestjs/common';
import { ApiTokensEndpoints } from './auth/api-tokens.endpoints.js';
import { AuditEndpoints } from './auth/audit.endpoints.js';
import { BackupSettingsEndpoints } from './operations/backup-settings.endpoints.js';
import { BackupEndpoints } from './operations/backup.endpoints.js';
import { CertificatesEndpoints } from './cluster/certificates.endpoints.js';
import { ClusterEndpoints } from './cluster/cluster.endpoints.js';
import { CompactionEndpoints } from './operations/compaction.endpoints.js';
import { ControlEndpoints } from './cluster/control.endpoints.js';
import { CredentialPeersEndpoints } from './auth/credential-peers.endpoints.js';
import { DaemonEndpoints } from './cluster/daemon.endpoints.js';
import { DatabaseEndpoints } from './cluster/database.endpoints.js';
import { EventsEndpoints } from './operations/events.endpoints.js';
import { ExtensionEndpoints } from './operations/extension.endpoints.js';
import { FormationEndpoints } from './operations/formation.endpoints.js';
import { HealthEndpoints } from './operations/health.endpoints.js';
import { HeartbeatEndpoints } from './cluster/heartbeat.endpoints.js';
import { HooksEndpoints } from './cluster/hooks.endpoints.js';
import { ImportEndpoints } from './operations/import.endpoints.js';
import { LeaderEndpoints } from './operations/leader.endpoints.js';
import { MoveEndpoints } from './operations/move.endpoints.js';
import { RebuildEndpoints } from './operations/rebuild.endpoints.js';
import { RemovalEvidenceEndpoints } from './operations/removal-evidence.endpoints.js';
import { ReportEndpoints } from './operations/report.endpoints.js';
import { ResetEndpoints } from './auth/reset.endpoints.js';
import { RestoreEndpoints } from './operations/restore.endpoints.js';
import { ServerCertificatesEndpoints } from './operations/server-certificates.endpoints.js';
import { ServerEndpoints } from './cluster/server.endpoints.js';
import { SessionsEndpoints } from './auth/sessions.endpoints.js';
import { SetupEndpoints } from './auth/setup.endpoints.js';
import { SqlEndpoints } from './cluster/sql.endpoints.js';
import { StatusEndpoints } from './operations/status.endpoints.js';
import { SupportEndpoints } from './operations/support.endpoints.js';
import { TokensEndpoints } from './cluster/tokens.endpoints.js';
import { TruststoreEndpoints } from './cluster/truststore.endpoints.js';
import { UpdateEndpoints } from './operations/update.endpoints.js';
import { UsersEndpoints } from './auth/users.endpoints.js';
import { VerificationEndpoints } from './operations/verification.endpoints.js';
import { VirtualAddressEndpoints } from './operations/virtual-address.endpoints.js';

/** The injectable classes that declare the Core API's routes. */
export const CORE_ENDPOINTS: readonly Type<object>[] = [
  ServerEndpoints,
  ControlEndpoints,
  ClusterEndpoints,
  LeaderEndpoints,
  VirtualAddressEndpoints,
  MoveEndpoints,
  TokensEndpoints,
  SessionsEndpoints,
  ApiTokensEndpoints,
  UsersEndpoints,
  SetupEndpoints,
  ResetEndpoints,
  CredentialPeersEndpoints,
  FormationEndpoints,
  TruststoreEndpoints,
  HeartbeatEndpoints,
  EventsEndpoints,
  DatabaseEndpoints,
  HooksEndpoints,
  SqlEndpoints,
  CompactionEndpoints,
  VerificationEndpoints,
  DaemonEndpoints,
  ReportEndpoints,
  RemovalEvidenceEndpoints,
  StatusEndpoints,
  SupportEndpoints,
  HealthEndpoints,
  CertificatesEndpoints,
  ServerCertificatesEndpoints,
  AuditEndpoints,
  BackupEndpoints,
  BackupSettingsEndpoints,
  RestoreEndpoints,
  RebuildEndpoints,
  ImportEndpoints,
  UpdateEndpoints,
  ExtensionEndpoints,
];
