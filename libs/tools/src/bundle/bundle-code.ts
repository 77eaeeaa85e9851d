/** Bundles JavaScript with Rolldown. */
import { dirname, isAbsolute, relative } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { rolldown, type OutputChunk, type Plugin } from 'rolldown';
import { transformSync } from 'rolldown/utils';
import { ToolError } from '../tool-error.js';
import { isFrameworkPackage, packageOf } from './installed-package.js';

/** The folder of the bundle that holds the code. */
export const CODE_FOLDER = 'lib';
/** The framework loads these native packages at run time. */
export const NEVER_BUNDLED = ['koffi', 'sqlite3'];

/** Declared at the top of every chunk. `__inBundle` resolves a path against the root of the bundle. */
const PRELUDE = `import * as __nodeUrl from 'node:url';
import * as __nodePath from 'node:path';
const __inBundle = (path) => __nodePath.join(import.meta.dirname, '..', path);`;

export interface CodeOptions {
  /** The real path of the project. */
  readonly project: string;
  /** The absolute paths of the entry points, by output name. */
  readonly entries: Readonly<Record<string, string>>;
  /** The name that replaces `microctl` in the framework's messages. */
  readonly cliName: string;
  /** Keeps imports out of the output. Default: all are bundled */
  readonly externals?: Plugin;
}

/** @throws {ToolError} if the project imports a module that cannot be bundled */
export async function bundleCode(options: CodeOptions): Promise<OutputChunk[]> {
  const { project, entries, cliName, externals } = options;
  try {
    await using build = await rolldown({
      cwd: project,
      input: entries,
      platform: 'node',
      // Use no tsconfig, because the input is compiled already.
      tsconfig: false,
      external: (id) => NEVER_BUNDLED.some((name) => `${id}/`.startsWith(`${name}/`)),
      plugins: [keepModulePaths(project), renameCli(cliName), externals],
      // Omit these comments, which would contain paths of the build machine.
      experimental: { attachDebugInfo: 'none' },
      // Ignore the warnings about Nest's and TypeORM's optional packages, which need not be installed.
      onLog() {},
    });
    const { output } = await build.generate({
      format: 'esm',
      entryFileNames: '[name].mjs',
      chunkFileNames: '[name]-[hash].mjs',
      // Keep the names, because TypeORM derives table names from class names.
      keepNames: true,
      // Otherwise, a shared chunk can run decorators before reflect-metadata.
      strictExecutionOrder: true,
      // V8 keeps the source text in memory, with two bytes for each character if any is outside Latin-1.
      charset: 'ascii',
      // Keep the lines, so that a stack trace leads to a statement. The licenses are in a separate file.
      comments: false,
      intro: PRELUDE,
    });
    return output.filter((file) => file.type === 'chunk');
  } catch (error) {
    if (!(error instanceof Error)) throw error;
    throw new ToolError(
      `Cannot bundle the project. If a package contains native code, add it to "microcluster.external" in package.json.\n${stripVTControlCharacters(error.message)}`,
      { cause: error },
    );
  }
}

export function isOwn(file: string, project: string): boolean {
  return file.startsWith(`${project}/`) && !relative(project, file).includes('node_modules/');
}

/**
 * Gives each of the project's modules the location that it has in the project, relative to the root of the bundle, so
 * that it finds its assets. Modules of dependencies get the location of their chunk, also in CommonJS.
 */
function keepModulePaths(project: string): Plugin {
  return {
    name: 'keep-module-paths',
    transform: {
      filter: { id: /\.[cm]?js$/, code: /import\.meta\.|__dirname|__filename/ },
      handler(code, id) {
        const isKept = isOwn(id, project) && !isFramework(id);
        if (!isKept && !/__dirname|__filename/.test(code)) return undefined;
        const path = isKept ? relative(project, id) : `${CODE_FOLDER}/chunk.mjs`;
        const file = `__inBundle(${JSON.stringify(path)})`;
        const folder = `__inBundle(${JSON.stringify(dirname(path))})`;
        const define = {
          __filename: file,
          __dirname: folder,
          ...(isKept && {
            'import.meta.url': `__nodeUrl.pathToFileURL(${file}).href`,
            'import.meta.filename': file,
            'import.meta.dirname': folder,
          }),
        };
        const result = transformSync(id, code, { define, tsconfig: false });
        // Rolldown reports syntax errors itself.
        return result.errors.length > 0 ? undefined : result.code;
      },
    },
  };
}

/** Replaces `microctl` where it begins a command or is a whole string, and not where it is an identifier. */
export function withCliName(code: string, cliName: string): string {
  return code.replaceAll(/(?<![\w/.-])microctl(?= [a-z$-]|')/g, cliName);
}

/** The daemon's logs and errors suggest commands, and a bundle has no program called `microctl`. */
function renameCli(cliName: string): Plugin {
  return {
    name: 'rename-cli',
    transform: {
      filter: { code: 'microctl' },
      handler: (code, id) => (isFramework(id) ? withCliName(code, cliName) : undefined),
    },
  };
}

function isFramework(id: string): boolean {
  return isAbsolute(id) && isFrameworkPackage(packageOf(id)?.name ?? '');
}
