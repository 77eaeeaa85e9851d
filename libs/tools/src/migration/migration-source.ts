/** The source code of a generated migration. */
import type { PlannedMigration } from './request-plan.js';

type Step = PlannedMigration['statements'][number];

export function migrationSource(
  className: string,
  { statements, declarations }: PlannedMigration,
): string {
  const checks = new Set(
    statements.flatMap((it) => (typeof it === 'string' ? [] : Object.keys(it))),
  );
  const imports =
    checks.size === 0
      ? ''
      : `import { ${[...checks].sort().join(', ')} } from '@microcluster/nest';\n`;
  const body = statements.map((step) => `    await ${callOf(step)};\n`).join('');
  const up =
    body === ''
      ? 'async up(): Promise<void> {}'
      : `async up(db: QueryRunner): Promise<void> {\n${body}  }`;
  return `${imports}import type { MigrationInterface${body && ', QueryRunner'} } from 'typeorm';

export class ${className} implements MigrationInterface {
${propertiesOf(declarations)}  ${up}

  async down(): Promise<void> {
    throw new Error('To revert this migration, append another one');
  }
}
`;
}

function callOf(step: Step): string {
  if (typeof step === 'string') return `db.query(${templateLiteral(step)})`;
  if ('verifyValues' in step) return `verifyValues(db, ${objectLiteral(step.verifyValues)})`;
  const lines = step.expectSchema.map((sql) => `      ${templateLiteral(sql)},\n`);
  return `expectSchema(db, [\n${lines.join('')}    ])`;
}

function propertiesOf({ columnFormats = {}, ...lists }: PlannedMigration['declarations']): string {
  const tables = Object.entries(columnFormats).map(
    ([table, columns]) => `    ${propertyKey(table)}: ${objectLiteral(columns)},\n`,
  );
  const properties = [
    ...Object.entries(lists).flatMap(([name, list = []]) =>
      list.length === 0 ? [] : `${name} = [${list.map(stringLiteral).join(', ')}]`,
    ),
    ...(tables.length === 0 ? [] : [`columnFormats = {\n${tables.join('')}  }`]),
  ];
  return properties.map((it) => `  static readonly ${it};\n\n`).join('');
}

function objectLiteral(values: Readonly<Record<string, string>>): string {
  const entries = Object.entries(values).map(
    ([key, it]) => `${propertyKey(key)}: ${stringLiteral(it)}`,
  );
  return `{ ${entries.join(', ')} }`;
}

function propertyKey(name: string): string {
  return /^[A-Za-z_$][\w$]*$/.test(name) ? name : stringLiteral(name);
}

function stringLiteral(text: string): string {
  const json = JSON.stringify(text);
  return /['\\]/.test(json) ? json : `'${text}'`;
}

function templateLiteral(text: string): string {
  return `\`${text.replaceAll(/[\\`]|\$\{/g, '\\$&').replaceAll('\r', '\\r')}\``;
}
