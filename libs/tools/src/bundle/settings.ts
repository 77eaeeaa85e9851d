/** What a project ships: the key `microcluster` of its `package.json`, with the defaults applied. */
import { existsSync } from 'node:fs';
import { isAbsolute, join, normalize } from 'node:path';
import { publicKeySchema } from '@microcluster/nest/internal/updates';
import { z } from 'zod';
import type { Project } from '../project.js';
import { ToolError } from '../tool-error.js';
import { hasPrivateKey } from './signing-keys.js';

/** The name is used for files, a Debian package, a systemd unit and a user, and needs no quoting in any of them. */
const NAME = /^[a-z][a-z0-9-]{0,30}[a-z0-9]$/;
const DEFAULT_CLI = 'dist/cli.js';

const projectPath = z
  .string()
  .transform((path) => normalize(path).replace(/\/$/, ''))
  .refine(
    (path) => !isAbsolute(path) && !/^\.\.?(\/|$)/.test(path),
    'Expected a relative path to a file or folder inside the project',
  );

const packageName = z.string().regex(/^(@\w[\w.-]*\/)?\w[\w.-]*$/, 'Expected a package name');

/** The messages omit the value, which may be a private key. */
const updateKey = z.string().refine((text) => publicKeySchema.safeParse(text).success, {
  error: ({ input }) =>
    hasPrivateKey(String(input))
      ? 'Expected a public key, but this is a private key. Remove it, and generate a new key if you have committed or shared this file'
      : 'Expected "ed25519:" and 43 characters, as "microcluster update generate-key" prints them',
});

const manifestSchema = z.object({
  microcluster: z
    .strictObject({
      name: z.string().optional(),
      main: projectPath.default('dist/main.js'),
      cli: projectPath.optional(),
      assets: z.array(projectPath).default([]),
      external: z.array(packageName).default([]),
      depends: z.array(z.string().regex(/^[a-z0-9].*$/, 'Expected a Debian package')).default([]),
      system: projectPath.optional(),
      updateKeys: z.array(updateKey).default([]),
    })
    .prefault({}),
});

/** Paths are relative to the project. */
export interface ShippingSettings {
  /** The name of the daemon. Its command line is `${name}ctl`. */
  readonly name: string;
  readonly main: string;
  /** `undefined` selects the standard command line. */
  readonly cli: string | undefined;
  readonly assets: readonly string[];
  /** Additional npm packages to ship. If there are any, the project is copied instead of bundled. */
  readonly external: readonly string[];
  /** Additional dependencies of the Debian package. */
  readonly depends: readonly string[];
  /** The folder whose files the Debian package installs in `/`. */
  readonly system?: string | undefined;
  /** The public keys that may sign an update file. Without one, the Debian package has no installer. */
  readonly updateKeys: readonly string[];
}

/** Call this after the build, because the default of `cli` depends on the compiler's output. */
export function shippingSettings(project: Project): ShippingSettings {
  const { data, error } = manifestSchema.safeParse(project.manifest);
  if (error) throw new ToolError(`package.json is invalid:\n${z.prettifyError(error)}`);
  const { name = project.name, cli, ...settings } = data.microcluster;
  if (!NAME.test(name)) {
    throw new ToolError(
      `${JSON.stringify(name)} cannot be the name of a program. In package.json, set "microcluster": { "name": "..." } ` +
        'to 2 to 32 lowercase letters, digits and hyphens, starting with a letter.',
    );
  }
  const hasDefaultCli = existsSync(join(project.directory, DEFAULT_CLI));
  return { ...settings, name, cli: cli ?? (hasDefaultCli ? DEFAULT_CLI : undefined) };
}
