/** Compiles the test application to JavaScript, as `nest build` would, so that another process can import it. */
import { readFile, symlink, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import ts from 'typescript';

const SOURCE = path.resolve(import.meta.dirname, '../../items.fixture.ts');
const PACKAGES = path.resolve(import.meta.dirname, '../../../../../node_modules');

/**
 * @param directory the output directory
 * @returns the URL of the file, which exports `ItemsAppModule`
 */
export async function compileItems(directory: string): Promise<URL> {
  const { outputText } = ts.transpileModule(await readFile(SOURCE, 'utf8'), {
    compilerOptions: {
      module: ts.ModuleKind.ESNext,
      target: ts.ScriptTarget.ES2022,
      experimentalDecorators: true,
      emitDecoratorMetadata: true,
    },
  });
  await symlink(PACKAGES, path.join(directory, 'node_modules'));
  const file = path.join(directory, 'items.mjs');
  await writeFile(file, outputText);
  return pathToFileURL(file);
}
