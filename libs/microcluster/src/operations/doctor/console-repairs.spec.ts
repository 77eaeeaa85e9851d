/** Reads the source of all checks, because no set of facts causes every finding. */
import { globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import ts from 'typescript';
import { expect, it } from 'vitest';

const LIBS = path.resolve(import.meta.dirname, '../../../..');
const CHECKS = ['microcluster/src/operations/doctor/*.ts', '{services,console}/src/**/*.ts'];
/** These build no findings, but a schema, or parts that a check completes. */
const OTHER_FILES = /\.(?:spec|fixture)\.ts$|\/(?:report|watch-problems)\.ts$/;
/** The commands whose action the console has. */
const IN_CONSOLE =
  /\b(?:cluster remove (?!.*--address)|tokens add|certificates set (?!cluster)|doctor --fix|backups |backup FILE|restore FILE|start-empty|update status|virtual-address set|microctl (?:queue|jobs) )/;

/** The object literals with a `repair` that do not say how the console offers it. */
function undeclaredIn(text: string): string[] {
  const found: string[] = [];
  const visit = (node: ts.Node): void => {
    if (ts.isObjectLiteralExpression(node)) {
      const [repair, inConsole] = ['repair', 'console'].map((name) =>
        node.properties.find((property) => property.name?.getText() === name)?.getText(),
      );
      const isDeclared =
        inConsole === 'console: null' ? !IN_CONSOLE.test(repair ?? '') : inConsole !== undefined;
      if (repair !== undefined && !isDeclared) found.push(repair);
    }
    node.forEachChild(visit);
  };
  visit(ts.createSourceFile('check.ts', text, ts.ScriptTarget.Latest, true));
  return found;
}

it('gives every finding its actions in the console, or declares with null that it has none', () => {
  const files = globSync(CHECKS, { cwd: LIBS }).filter((file) => !OTHER_FILES.test(file));
  const undeclared = files.flatMap((file) => {
    const text = readFileSync(path.join(LIBS, file), 'utf8');
    return text.includes('repair') ? undeclaredIn(text).map((it) => `${file}: ${it}`) : [];
  });

  expect(files).toContain('services/src/queue/queue-findings.ts');
  expect(undeclared).toEqual([]);
});

it.each([
  ["({ repair: 'Wait' })", 1],
  ["({ repair: 'Run: microctl tokens add NAME', console: null })", 1],
  ["({ repair: 'Wait', console: null })", 0],
])('counts the undeclared findings in %s', (text, count) => {
  expect(undeclaredIn(text)).toHaveLength(count);
});
