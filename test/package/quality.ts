/** Finds `any` in a package's public types, and imports that it does not declare. */
import { existsSync, readFileSync, readdirSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { dirname, join, relative, resolve } from 'node:path';
import ts from 'typescript';
import { z } from 'zod';
import { REPOSITORY } from '../support/programs.js';

/**
 * Every `any` in the declarations that are reachable from an entry point, as `file:line text`.
 *
 * @param entries repository paths of built `.d.ts` files
 */
export function anysIn(entries: readonly string[]): string[] {
  const seen = new Set<string>();
  const found: string[] = [];
  const visit = (path: string) => {
    if (seen.has(path) || !existsSync(path)) return;
    seen.add(path);
    const text = ts.sys.readFile(path) ?? '';
    const file = ts.createSourceFile(path, text, ts.ScriptTarget.Latest, true);
    const walk = (node: ts.Node) => {
      if (node.kind === ts.SyntaxKind.AnyKeyword) {
        const { line } = file.getLineAndCharacterOfPosition(node.getStart());
        const shown = node.parent.getText(file).replaceAll(/\s+/g, ' ');
        found.push(`${relative(REPOSITORY, path)}:${line + 1} ${shown}`);
      }
      ts.forEachChild(node, walk);
    };
    walk(file);
    for (const { fileName } of ts.preProcessFile(text).importedFiles) {
      if (fileName.startsWith('.')) {
        visit(resolve(dirname(path), fileName.replace(/\.js$/, '.d.ts')));
      }
    }
  };
  for (const entry of entries) visit(join(REPOSITORY, entry));
  if (seen.size < entries.length) throw new Error('an entry point is not built');
  return found;
}

const names = z.record(z.string(), z.string()).default({});
const manifestSchema = z.object({
  name: z.string(),
  dependencies: names,
  peerDependencies: names,
  peerDependenciesMeta: z.record(z.string(), z.object({ optional: z.boolean() })).default({}),
});

function manifestOf(folder: string): z.infer<typeof manifestSchema> {
  return manifestSchema.parse(
    JSON.parse(readFileSync(join(REPOSITORY, folder, 'package.json'), 'utf8')),
  );
}

/** The required dependencies and peers of a package, as `name@range`. */
export function requirementsOf(folder: string): string[] {
  const { dependencies, peerDependencies, peerDependenciesMeta } = manifestOf(folder);
  return Object.entries({ ...dependencies, ...peerDependencies })
    .filter(([name]) => peerDependenciesMeta[name]?.optional !== true)
    .filter(([name]) => !name.startsWith('@microcluster/'))
    .map(([name, range]) => `${name}@${range}`);
}

/**
 * Packages that a package's code or declarations import but its `package.json` does not list. npm often hoists them
 * anyway, but pnpm does not.
 *
 * @param folder the repository path of a built package
 */
export function undeclaredImports(folder: string): string[] {
  const path = join(REPOSITORY, folder);
  const { name, dependencies, peerDependencies } = manifestOf(folder);
  const declared = new Set([name, ...Object.keys({ ...dependencies, ...peerDependencies })]);
  const files = readdirSync(join(path, 'dist'), { recursive: true, encoding: 'utf8' });
  const imported = files
    .filter((file) => /\.(js|d\.ts)$/.test(file))
    .flatMap(
      (file) => ts.preProcessFile(readFileSync(join(path, 'dist', file), 'utf8')).importedFiles,
    )
    .map(({ fileName }) => fileName)
    .filter((specifier) => !/^[.#]/.test(specifier) && !isBuiltin(specifier))
    .map((specifier) => /^(?:@[^/]+\/)?[^/]+/.exec(specifier)?.[0] ?? specifier);
  return [...new Set(imported)].filter((specifier) => !declared.has(specifier)).toSorted();
}
