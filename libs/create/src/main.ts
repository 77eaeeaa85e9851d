#!/usr/bin/env node
/** The executable that `npm create @microcluster` runs. */
import { readFileSync } from 'node:fs';
import { constants } from 'node:os';
import { basename, join, relative, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { CreateError } from './create-error.js';
import { createProject } from './create-project.js';
import { findOrigin, type Origin } from './origin.js';

const GENERATOR = fileURLToPath(new URL('..', import.meta.url));
const USAGE = `Usage: create-microcluster [options] <folder>

Generates a NestJS project that runs as a highly available cluster, and installs it.
The folder must be new or empty.

Options:
  --name <name>        the project's name (default: the folder's name)
  --packages <folder>  the folder that "npm run pack" has written, or "registry"
                       (default: where this generator came from)
  --no-install         do not run "npm install"
  --version            print the version
  -h, --help           print this help`;

const interruption = new AbortController();
for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
  process.on(name, () => {
    process.exitCode = 128 + constants.signals[name];
    interruption.abort(new CreateError('Interrupted, so the project was not created.'));
  });
}

try {
  await main(interruption.signal);
} catch (error) {
  // Print a system error, such as a full disk, without a stack. It names its cause and its file.
  if (!(error instanceof CreateError || (error instanceof Error && 'syscall' in error)))
    throw error;
  console.error(`Error: ${error.message}`);
  process.exitCode ??= 1;
}

async function main(signal: AbortSignal): Promise<void> {
  const { values, positionals } = parseCommandLine();
  const { version } = JSON.parse(readFileSync(join(GENERATOR, 'package.json'), 'utf8'));
  if (values.help) return console.log(USAGE);
  if (values.version) return console.log(version);
  if (!['linux', 'darwin'].includes(process.platform)) {
    throw new CreateError(
      `Microcluster needs Linux, but this system is ${process.platform}; ` +
        'use WSL 2 or a development container',
    );
  }
  const [folder, ...others] = positionals;
  if (!folder || others.length > 0) {
    throw new CreateError(`Specify one folder for the project.\n\n${USAGE}`);
  }

  const directory = resolve(folder);
  const install = !values['no-install'];
  await createProject({
    directory,
    name: values.name ?? basename(directory),
    template: join(GENERATOR, 'template'),
    origin: await originOf(values.packages),
    version,
    install,
    signal,
    log: console.log,
  });

  const path = relative('.', directory);
  const steps = [
    ...(path === '' ? [] : [`cd ${quote(path.startsWith('..') ? directory : path)}`]),
    ...(install ? [] : ['npm install']),
    'npm run dev',
  ];
  const members = process.platform === 'darwin' ? 'one member' : 'a cluster of three members';
  console.log(`\nThe project is ready. Start ${members}:\n`);
  for (const step of steps) console.log(`  ${step}`);
}

function parseCommandLine() {
  try {
    return parseArgs({
      allowPositionals: true,
      options: {
        name: { type: 'string' },
        packages: { type: 'string' },
        'no-install': { type: 'boolean' },
        version: { type: 'boolean' },
        help: { type: 'boolean', short: 'h' },
      },
    });
  } catch (cause) {
    const [reason] = (cause as Error).message.split(/\.\s/);
    throw new CreateError(`${reason}.\n\n${USAGE}`, { cause });
  }
}

async function originOf(packages: string | undefined): Promise<Origin> {
  if (packages === undefined) return findOrigin(GENERATOR);
  if (packages === 'registry') return { kind: 'registry' };
  return { kind: 'tarballs', directory: resolve(packages) };
}

/** Quotes a word for a POSIX shell, if it needs that. */
function quote(word: string): string {
  return /^[\w./-]+$/.test(word) ? word : `'${word.replaceAll("'", String.raw`'\''`)}'`;
}
