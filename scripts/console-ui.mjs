/** Builds the console's user interface with Vite, and embeds the files in one module of `@microcluster/console`. */
import { createHash } from 'node:crypto';
import { readFile, readdir, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { root } from './setup.mjs';

const SOURCE = join(root, 'libs/console/ui');
const MODULE = join(root, 'libs/console/dist/built-files.js');
const LICENSES = 'THIRD-PARTY-LICENSES.md';
const FILES = ['age.js', 'console.css', 'console.js', 'index.html'];

/**
 * Does nothing if the module was built from the same sources.
 *
 * @returns {Promise<string>} a hash of the sources
 */
export async function buildConsoleUi() {
  const sources = await fingerprint();
  const header = `// Built from the sources with the hash ${sources}.\n`;
  if ((await readFile(MODULE, 'utf8').catch(() => '')).startsWith(header)) return sources;

  const { [LICENSES]: licenses, ...files } = await bundle();
  const names = Object.keys(files).toSorted();
  if (names.join() !== FILES.join()) {
    throw new Error(`The console serves ${FILES.join(', ')}, but Vite built ${names.join(', ')}`);
  }
  await writeFile(join(MODULE, '..', LICENSES), licenses);
  await writeFile(`${MODULE}.tmp`, `${header}export const FILES = ${JSON.stringify(files)};\n`);
  await rename(`${MODULE}.tmp`, MODULE);
  return sources;
}

async function fingerprint() {
  const sources = (await readdir(SOURCE, { recursive: true }))
    .filter((name) => /(?<!\.spec|\.fixture)\.(?:tsx?|css|html|json)$/.test(name))
    .toSorted()
    .map((name) => join(SOURCE, name));
  const hash = createHash('sha256');
  const others = ['package-lock.json', 'libs/console/src/number-format.ts'].map((it) =>
    join(root, it),
  );
  for (const file of [...others, new URL(import.meta.url), ...sources]) {
    hash.update(await readFile(file));
  }
  return hash.digest('hex');
}

/** Returns the text of each built file, by name. One script holds all pages, so they outlast the serving member. */
async function bundle() {
  // Imported here because this script is loaded before the packages are installed.
  const { build } = await import('vite');
  const environment = process.env.NODE_ENV;
  // Vite emits development code for any other value, such as that of a test run.
  process.env.NODE_ENV = 'production';
  try {
    const { output } = await build({
      root: SOURCE,
      configFile: false,
      base: './',
      logLevel: 'warn',
      build: {
        write: false,
        modulePreload: false,
        license: { fileName: LICENSES },
        rolldownOptions: {
          output: {
            entryFileNames: 'console.js',
            // Rolldown also names a chunk for its runtime, which it then inlines.
            chunkFileNames: ({ isDynamicEntry }) => (isDynamicEntry ? 'age.js' : '[name].js'),
            assetFileNames: 'console[extname]',
          },
        },
      },
    });
    return Object.fromEntries(output.map((file) => [file.fileName, file.code ?? file.source]));
  } finally {
    if (environment === undefined) delete process.env.NODE_ENV;
    else process.env.NODE_ENV = environment;
  }
}
