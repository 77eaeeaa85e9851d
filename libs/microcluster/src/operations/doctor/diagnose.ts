/** Turns the collected facts into findings. Pure. */
import { checkAddresses } from './check-addresses.js';
import { checkBackups } from './check-backups.js';
import { checkCertificates } from './check-certificates.js';
import { checkClocks } from './check-clocks.js';
import { checkStalls } from './check-database-processes.js';
import { checkEntities } from './check-entities.js';
import { checkExposedKeys } from './check-exposed-keys.js';
import { checkFeatures } from './check-features.js';
import { checkFormation } from './check-formation.js';
import { checkLayout } from './check-layout.js';
import { checkFileSystems, checkFreePages, checkMachines } from './check-machines.js';
import { checkMembership } from './check-membership.js';
import { checkMemory } from './check-memory.js';
import { checkOnlineUpgrade } from './check-online-upgrade.js';
import { checkOverload } from './check-overload.js';
import { checkQuorum } from './check-quorum.js';
import {
  checkInitialized,
  checkLocalDaemon,
  checkOpenDatabases,
  checkReachability,
} from './check-reachability.js';
import { checkReadiness } from './check-readiness.js';
import { checkRebuild } from './check-rebuild.js';
import { checkCopies, checkLinks, checkReplication } from './check-replication.js';
import { checkRestore } from './check-restore.js';
import { checkSchemaUpdate } from './check-schema-update.js';
import { checkSettings } from './check-settings.js';
import { checkSplit, isExplainedBySplit } from './check-split.js';
import { checkStorage } from './check-storage.js';
import { checkTrust } from './check-trust.js';
import { checkUpgrade } from './check-upgrade.js';
import { checkVersions } from './check-versions.js';
import { checkVirtualAddress } from './check-virtual-address.js';
import type { Facts } from './facts.js';
import type { Finding, Severity } from './finding.js';
import { mergeIntoOfflineMembers } from './offline-members.js';
import { checkTimeZones } from './time-zones.js';

/** In the order in which an operator should act: causes before their consequences, safe repairs before removals. */
const CHECKS: readonly ((facts: Facts) => Finding[])[] = [
  checkSplit,
  checkAddresses,
  checkFileSystems,
  checkLocalDaemon,
  checkClocks,
  checkMachines,
  checkMemory,
  checkStorage,
  checkCertificates,
  checkTrust,
  checkReachability,
  checkLinks,
  checkStalls,
  checkReplication,
  checkQuorum,
  checkCopies,
  checkOverload,
  checkLayout,
  checkSchemaUpdate,
  checkUpgrade,
  checkOnlineUpgrade,
  checkEntities,
  checkSettings,
  checkTimeZones,
  checkInitialized,
  checkFormation,
  checkOpenDatabases,
  checkRebuild,
  checkRestore,
  checkVirtualAddress,
  checkVersions,
  checkBackups,
  checkFreePages,
  checkMembership,
  checkExposedKeys,
  checkFeatures,
];
const SEVERITIES: readonly Severity[] = ['critical', 'warning', 'info'];

/** All findings, most severe first, and then in the order of the checks. The list is empty for a healthy cluster. */
export function diagnose(facts: Facts): Finding[] {
  const causes = CHECKS.flatMap((check) => check(facts).toSorted(byMember));
  const findings = [...causes, ...checkReadiness(facts, causes).toSorted(byMember)].filter(
    (finding) => !isExplainedBySplit(facts, finding),
  );
  return mergeIntoOfflineMembers(facts, findings).toSorted(
    (a, b) => SEVERITIES.indexOf(a.severity) - SEVERITIES.indexOf(b.severity),
  );
}

function byMember(a: Finding, b: Finding): number {
  return a.member.localeCompare(b.member, 'en', { numeric: true });
}
