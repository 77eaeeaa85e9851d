/** The output of the migration commands. */
import { packageManagerOf, scriptCommand } from '../package-manager.js';
import type { Project } from '../project.js';
import type { MigrationFile } from './migration-file.js';
import type { MigrationPlan } from './request-plan.js';

const EFFECTS = {
  expand: 'Marked with expand(): the first upgraded member applies it while the others serve.',
  contract:
    'Marked with contract(): it is applied once all members run this release, which ends rollbacks.',
  unmarked: 'Not marked, so the upgrade needs a pause:',
} as const;

/** What makes `microcluster migration check` fail. */
export function describeProblems(plan: MigrationPlan, { directory, manifest }: Project): string[] {
  const faults = [...plan.falseClaims, ...plan.problems];
  if (plan.differences.length === 0) return faults;
  const manager = packageManagerOf(directory);
  const command = manifest.scripts['migration:generate']?.includes('microcluster')
    ? scriptCommand(directory, 'migration:generate', 'NAME')
    : `${manager === 'npm' ? 'npx' : manager} microcluster migration generate NAME`;
  return [
    ...faults,
    'The entities and the migrations differ. A migration has to:',
    ...bullets(plan.differences),
    `To generate it, run "${command}".`,
  ];
}

export function describeFile({ path, changes, kind, reasons, offer }: MigrationFile): string[] {
  const lines = [`Wrote ${path}`, ...bullets(changes), `  ${EFFECTS[kind]}`, ...bullets(reasons)];
  if (offer.length === 0) return lines;
  return [
    ...lines,
    '  To upgrade without a pause, delete this migration and generate it with --accept-constraints. During the upgrade:',
    ...bullets(offer),
  ];
}

export function describeWarnings(plan: MigrationPlan): string[] {
  const warnings = [...plan.falseClaims, ...plan.problems, ...plan.warnings];
  const last = plan.existing.at(-1);
  if (last?.kind === 'contract' && plan.migrations[0]?.kind === 'expand') {
    warnings.push(
      `The new expand() follows contract(${last.name}), and an upgrade that applies both needs a pause. If you ` +
        'have not released that migration, release it first, or delete the unreleased migrations and generate them together.',
    );
  }
  return [
    ...warnings.map((text) => `Warning: ${text}`),
    ...plan.notes.map((text) => `Note: ${text}`),
  ];
}

export function describeUndeclared({ undeclared }: MigrationPlan): string[] {
  if (undeclared.length === 0) return [];
  return [
    'No entity declares the following. It stays until you drop it in a migration of your own:',
    ...bullets(undeclared),
  ];
}

function bullets(items: readonly string[]): string[] {
  return items.map((item) => `  - ${item}`);
}
