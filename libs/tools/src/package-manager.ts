/** Finds the package manager that runs a project's scripts. */
import { existsSync, readFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { legacyHookDecode } from '@exodus/bytes/encoding-lite.js';
import { z } from 'zod';
import { ancestors } from './bundle/installed-package.js';

/** npm comes first, so that it wins in a folder with several lock files. */
const LOCK_FILES = {
  'package-lock.json': 'npm',
  'npm-shrinkwrap.json': 'npm',
  'pnpm-lock.yaml': 'pnpm',
  'yarn.lock': 'yarn',
  'bun.lock': 'bun',
  'bun.lockb': 'bun',
} as const;

const nameSchema = z.enum(Object.values(LOCK_FILES));
export type PackageManager = z.infer<typeof nameSchema>;

const engineSchema = z.object({ name: z.string(), onFail: z.string().optional() });
const manifestSchema = z.object({
  packageManager: z.string().catch(''),
  devEngines: z
    .object({ packageManager: z.array(engineSchema).or(engineSchema.transform((it) => [it])) })
    .catch({ packageManager: [] }),
});

/** All of them accept these arguments. */
export const RUN_BUILD = ['run', '--silent', 'build'];

/**
 * Prefers the nearest folder, because a workspace has its lock file in a parent. Skips a program that is not installed,
 * because npm can run the scripts of any project whose `devEngines` does not forbid that.
 */
export function packageManagerOf(project: string): PackageManager {
  for (const folder of ancestors(project)) {
    const { packageManager, devEngines } = readManifest(folder);
    const engines = devEngines.packageManager;
    const candidates = [
      packageManager.replace(/@.*/, ''),
      ...engines.map(({ name }) => name),
      ...Object.entries(LOCK_FILES).flatMap(([file, name]) =>
        existsSync(join(folder, file)) ? name : [],
      ),
    ].flatMap((name) => nameSchema.safeParse(name).data ?? []);
    const [first] = candidates;
    if (first === undefined) continue;
    // npm applies the `onFail` of the last entry.
    const isStrict = engines.length > 0 && !/^(warn|ignore)$/.test(engines.at(-1)?.onFail ?? '');
    const allowed = candidates.filter((it) => !isStrict || engines.some(({ name }) => name === it));
    return allowed.find(isInstalled) ?? (isStrict ? first : 'npm');
  }
  return 'npm';
}

/** The command with which a user runs a script. Only npm needs `--`, which pnpm and Yarn would pass on. */
export function scriptCommand(project: string, script: string, args: string): string {
  const manager = packageManagerOf(project);
  return `${manager} run ${script} ${manager === 'npm' ? '-- ' : ''}${args}`;
}

function readManifest(folder: string): z.infer<typeof manifestSchema> {
  try {
    const text = legacyHookDecode(readFileSync(join(folder, 'package.json')));
    return manifestSchema.parse(JSON.parse(text));
  } catch {
    return manifestSchema.parse({});
  }
}

function isInstalled(program: string): boolean {
  const folders = (process.env['PATH'] ?? '').split(delimiter);
  return folders.some((folder) => existsSync(join(folder, program)));
}
