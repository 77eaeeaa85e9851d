/** Checks that all members run the same release, schema version, API extensions and engine. */
import { describeSchema } from '../../database/tables/schema-versions.js';
import { repairFor } from '../../errors/hints.js';
import { inConsole } from './console-repair.js';
import type { Facts } from './facts.js';
import type { Finding } from './finding.js';
import { releaseStateOf } from './release-state.js';
import { rolloutOf, upgradeOf } from './upgrade-state.js';
import { formatList, reportersOf, type Reporter } from './fact-queries.js';

export function checkVersions(facts: Facts): Finding[] {
  const members = reportersOf(facts).filter(({ report }) => report.engine !== '');
  const isUpgrading =
    (rolloutOf(facts) ?? upgradeOf(facts)) !== undefined ||
    releaseStateOf(facts)?.members.some(
      ({ isBehind, activity }) => isBehind || activity === 'starting',
    );
  return [
    // Skip differing releases during an upgrade, whose own checks give the advice.
    ...(isUpgrading ? [] : differingReleases(members)),
    ...differing(members, {
      severity: 'critical',
      check: 'engine',
      what: 'database engines',
      of: ({ engine }) => engine,
      repair: repairFor('ENGINES_DIFFER'),
      console: inConsole('open-members'),
    }),
    ...embedded(members),
  ];
}

function differingReleases(members: readonly Reporter[]): Finding[] {
  return [
    ...differing(members, {
      severity: 'info',
      check: 'versions',
      what: 'versions',
      of: ({ version }) => version,
      repair: repairFor('VERSIONS_DIFFER'),
      console: inConsole('open-updates'),
    }),
    ...differing(members, {
      severity: 'warning',
      check: 'versions',
      what: 'schema versions',
      of: (report) =>
        describeSchema({
          internal: report.schema_internal_version,
          external: report.schema_external_version,
        }),
      repair: repairFor('SCHEMA_VERSIONS_DIFFER'),
      console: inConsole('open-updates'),
    }),
    ...differing(members, {
      severity: 'warning',
      check: 'versions',
      what: 'API extensions',
      of: ({ extensions }) => extensions.join(' '),
      repair: repairFor('API_EXTENSIONS_DIFFER'),
      console: inConsole('open-updates'),
    }),
  ];
}

interface Comparison {
  readonly severity: Finding['severity'];
  readonly check: Finding['check'];
  readonly what: string;
  readonly of: (report: Reporter['report']) => string;
  readonly repair: string;
  readonly console: Finding['console'];
}

function differing(members: readonly Reporter[], comparison: Comparison): Finding[] {
  const groups = Map.groupBy(members, ({ report }) => comparison.of(report));
  if (groups.size < 2) return [];
  const described = [...groups].map(
    ([value, group]) => `${formatList(group.map(({ name }) => name))}: ${value || 'none'}`,
  );
  return [
    {
      severity: comparison.severity,
      check: comparison.check,
      member: '',
      problem: `The members have different ${comparison.what} (${described.join('; ')})`,
      repair: comparison.repair,
      console: comparison.console,
    },
  ];
}

function embedded(members: readonly Reporter[]): Finding[] {
  const [only, ...others] = members;
  if (only?.report.engine !== 'sqlite' || others.length > 0) return [];
  return [
    {
      severity: 'info',
      check: 'engine',
      member: only.name,
      problem: 'The embedded engine keeps only one copy of the data, and no member can join',
      repair: repairFor('ENGINE_EMBEDDED'),
      console: null,
    },
  ];
}
