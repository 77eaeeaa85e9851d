/** Runs Debian's packaging programs. None of them needs root. */
import { execFile, spawnSync, type ExecFileOptions } from 'node:child_process';
import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import { machine } from 'node:os';
import { basename, join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { promisify } from 'node:util';
import type { FileTree } from '../bundle/file-tree.js';
import { ToolError } from '../tool-error.js';

/** Compressing Node with xz takes about a minute on one CPU. */
const TIMEOUT_MS = 30 * 60_000;
const ELF_MAGIC = Buffer.from('\x7fELF', 'latin1');
const ARCHITECTURES: Partial<Record<string, string>> = { x64: 'amd64', arm64: 'arm64' };
/** Search here first. A newer GCC can put its own libstdc++ on the loader's path, and the customer's machine lacks it. */
const DEBIAN_LIBRARIES = `/usr/lib/${machine()}-linux-gnu`;

/** Debian's name for the architecture of the running Node, and therefore of the bundle. */
export function debianArchitecture(): string {
  const architecture = process.platform === 'linux' ? ARCHITECTURES[process.arch] : undefined;
  if (architecture !== undefined) return architecture;
  throw new ToolError('Build the package on Linux, on x64 or arm64.');
}

/** @throws {ToolError} if a program is missing */
export async function assertPackagingPrograms(): Promise<void> {
  await run('dpkg-deb', ['--version']);
  await run('dpkg-shlibdeps', ['--version']);
}

/**
 * The packages, with minimum versions, that provide the shared libraries of the binaries in `root`.
 *
 * @param workspace contains `root` as `debian/NAME`, where dpkg-shlibdeps recognizes the package's own libraries
 */
export async function libraryDependencies(
  workspace: FileTree,
  root: FileTree,
  name: string,
): Promise<string[]> {
  await workspace.write(
    'debian/control',
    `Source: ${name}\n\nPackage: ${name}\nArchitecture: any\n`,
  );
  const binaries: string[] = [];
  for (const file of await root.files()) {
    const path = join(root.root, file);
    if (!(await isElf(path))) continue;
    // An npm package may have binaries for other platforms too, for which dpkg-shlibdeps fails.
    if (!file.includes('/node_modules/') || findsLibraries(path)) binaries.push(path);
  }
  await assertDebianRuntime(binaries);
  const inputs = binaries.map((path) => `-e${path}`);
  const options = ['-O', '--warnings=0', `-x${name}`, `-l${DEBIAN_LIBRARIES}`];
  const output = await run('dpkg-shlibdeps', [...options, ...inputs], { cwd: workspace.root });
  return /^shlibs:Depends=(.+)$/m.exec(output)?.[1]?.split(', ') ?? [];
}

/** dpkg-shlibdeps ignores a version of libstdc++ or libgcc that Debian's package lacks, such as one from a newer GCC. */
async function assertDebianRuntime(binaries: readonly string[]): Promise<void> {
  if (binaries.some((path) => basename(path).startsWith('libstdc++.so'))) return;
  let symbols = '';
  for (const name of ['libstdc++6', 'libgcc-s1'])
    symbols += await run('dpkg-query', [
      '--control-show',
      `${name}:${debianArchitecture()}`,
      'symbols',
    ]);
  for (const path of binaries) {
    const needed = (await run('objdump', ['-p', path])).match(/\b(?:GLIBCXX|CXXABI|GCC)_[\d.]+$/gm);
    const missing = needed?.find((version) => !symbols.includes(`@${version} `));
    if (missing === undefined) continue;
    throw new ToolError(
      `${basename(path)} needs ${missing}, which this distribution's libraries lack. Rebuild it with the distribution's compiler, for example with CC=/usr/bin/gcc and CXX=/usr/bin/g++.`,
    );
  }
}

/** @returns the shell's message, if it cannot parse the script */
export function shellSyntaxError(script: string): string | undefined {
  const options = { input: script, encoding: 'utf8', timeout: TIMEOUT_MS } as const;
  const { status, stderr, error } = spawnSync('/bin/sh', ['-n'], options);
  return status === 0
    ? undefined
    : (stderr?.trim().replace('/bin/sh: ', 'line ') ?? error?.message);
}

export interface ArchiveOptions {
  readonly compression: string;
  readonly date: Date;
}

export async function buildArchive(
  root: FileTree,
  file: string,
  { compression, date }: ArchiveOptions,
): Promise<void> {
  // dpkg-deb limits the time of every file to this one.
  const env = { ...process.env, SOURCE_DATE_EPOCH: String(date.getTime() / 1000) };
  const options = ['--root-owner-group', `-Z${compression}`];
  await run('dpkg-deb', [...options, '--build', root.root, file], { env });
}

function findsLibraries(binary: string): boolean {
  const env = { ...process.env, LC_ALL: 'C' };
  const result = spawnSync('ldd', [binary], { encoding: 'utf8', env, timeout: TIMEOUT_MS });
  if (result.error) throw new ToolError(`Cannot run ldd: ${result.error.message}`);
  // A library, or a version of its symbols.
  const missing = (result.stdout + result.stderr).match(/[^\s`]+(?=(?: =>|') not found)/g) ?? [];
  if (missing.length > 0 && !result.stdout.includes('musl')) {
    console.warn(
      `Warning: This machine lacks ${missing.join(', ')}, so the package does not depend on the libraries of ${basename(binary)}. If the application loads that file, install them and build again.`,
    );
  }
  return result.status === 0 && missing.length === 0;
}

async function isElf(path: string): Promise<boolean> {
  if (!(await stat(path)).isFile()) return false;
  return ELF_MAGIC.equals(await buffer(createReadStream(path, { end: ELF_MAGIC.length - 1 })));
}

export async function run(
  program: string,
  args: readonly string[],
  options: Pick<ExecFileOptions, 'cwd' | 'env'> = {},
): Promise<string> {
  try {
    return (await promisify(execFile)(program, args, { ...options, timeout: TIMEOUT_MS })).stdout;
  } catch (error) {
    const { code, message, stderr } = error as NodeJS.ErrnoException & { stderr?: string };
    throw new ToolError(
      code === 'ENOENT'
        ? `${program} is not installed. Build the package on Debian or Ubuntu, after "apt install dpkg-dev".`
        : `${program} failed:\n${stderr?.trim() || message}`,
      { cause: error },
    );
  }
}
