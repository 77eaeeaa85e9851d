/** Lists the endpoint classes of the Core API. */
import type { Type } from '@nestjs/common';
import { ApiTokensEndpoints } from './api-tokens.endpoints.js';
import { AuditEndpoints } from './audit.endpoints.js';
import { BackupEndpoints } from './backup.endpoints.js';
import { CertificatesEndpoints } from './certificates.endpoints.js';
import { ClusterEndpoints } from './cluster.endpoints.js';
import { CompactionEndpoints } from './compaction.endpoints.js';
import { ControlEndpoints } from './control.endpoints.js';
import { CredentialPeersEndpoints } from './credential-peers.endpoints.js';
import { DaemonEndpoints } from './daemon.endpoints.js';
import { DatabaseEndpoints } from './database.endpoints.js';
import { EventsEndpoints } from './events.endpoints.js';
import { ExtensionEndpoints } from './extension.endpoints.js';
import { FormationEndpoints } from './formation.endpoints.js';
import { HealthEndpoints } from './health.endpoints.js';
import { HeartbeatEndpoints } from './heartbeat.endpoints.js';
import { HooksEndpoints } from './hooks.endpoints.js';
import { ImportEndpoints } from './import.endpoints.js';
import { LeaderEndpoints } from './leader.endpoints.js';
import { MoveEndpoints } from './move.endpoints.js';
import { RemovalEvidenceEndpoints } from './removal-evidence.endpoints.js';
import { ReportEndpoints } from './report.endpoints.js';
import { ServerCertificatesEndpoints } from './server-certificates.endpoints.js';
import { ServerEndpoints } from './server.endpoints.js';
import { SessionsEndpoints } from './sessions.endpoints.js';
import { SetupEndpoints } from './setup.endpoints.js';
import { SqlEndpoints } from './sql.endpoints.js';
import { StatusEndpoints } from './status.endpoints.js';
import { SupportEndpoints } from './support.endpoints.js';
import { TokensEndpoints } from './tokens.endpoints.js';
import { TruststoreEndpoints } from './truststore.endpoints.js';
import { UsersEndpoints } from './users.endpoints.js';
import { VerificationEndpoints } from './verification.endpoints.js';
import { VirtualAddressEndpoints } from './virtual-address.endpoints.js';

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
  ImportEndpoints,
  ExtensionEndpoints,
];
