/** Turns the collected facts into findings. Pure. */
import { checkAddresses } from './check-addresses.js';
import { checkBackups } from './check-backups.js';
import { checkCertificates } from './check-certificates.js';
import { checkDatabaseProcesses } from './check-database-processes.js';
import { checkExposedKeys } from './check-exposed-keys.js';
import { checkFeatures } from './check-features.js';
import { checkFormation } from './check-formation.js';
import { checkMachines } from './check-machines.js';
import { checkMembership } from './check-membership.js';
import { checkQuorum } from './check-quorum.js';
import { checkReachability } from './check-reachability.js';
import { checkTrust } from './check-trust.js';
import { checkUpgrade } from './check-upgrade.js';
import { checkVersions } from './check-versions.js';
import type { Facts } from './facts.js';
import { bySeverity, type Finding } from './finding.js';

const CHECKS: readonly ((facts: Facts) => Finding[])[] = [
  checkAddresses,
  checkReachability,
  checkFormation,
  checkQuorum,
  checkMembership,
  checkTrust,
  checkCertificates,
  checkExposedKeys,
  checkUpgrade,
  checkVersions,
  checkDatabaseProcesses,
  checkMachines,
  checkBackups,
  checkFeatures,
];

/** All findings, most severe first. The list is empty for a healthy cluster. */
export function diagnose(facts: Facts): Finding[] {
  return CHECKS.flatMap((check) => check(facts)).toSorted(bySeverity);
}
