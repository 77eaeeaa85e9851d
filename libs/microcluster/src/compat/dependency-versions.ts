/** Rejects outdated dependencies. Several package managers only warn about a violated peer range. */
import { createRequire } from 'node:module';
import { MicroclusterError } from '../errors/microcluster-error.js';

const ADAPTER = '@nestjs/platform-fastify';
const NEST_ADVICE = 'Upgrade all @nestjs packages to version 12, and typeorm to version 1';

interface Requirement {
  readonly dependency: string;
  readonly major: number;
  readonly advice: string;
  /** The package whose copy of the dependency runs, if that is not this package. */
  readonly loadedBy?: string;
}

/** The data source checks TypeORM, which does not export its manifest. */
const REQUIREMENTS: readonly Requirement[] = [
  { dependency: '@nestjs/core', major: 12, advice: NEST_ADVICE },
  { dependency: '@nestjs/common', major: 12, advice: NEST_ADVICE },
  { dependency: ADAPTER, major: 12, advice: NEST_ADVICE },
  {
    dependency: 'fastify',
    major: 5,
    advice: 'Remove its override from package.json',
    loadedBy: ADAPTER,
  },
];

/**
 * @param location the path or URL of this module
 * @throws MicroclusterError `INCOMPATIBLE_DEPENDENCY` for the first dependency that is too old
 */
export function checkDependencyVersions(location: string = import.meta.url): void {
  // Skip a bundle, which does not run the packages that are installed next to it.
  if (!/dependency-versions\.[jt]s$/.test(location)) return;
  for (const requirement of REQUIREMENTS) {
    const { dependency, major, advice } = requirement;
    const version = installedVersion(requirement, location);
    if (version === undefined || Number.parseInt(version, 10) >= major) continue;
    const api = `version ${major}`;
    const message = `The installed ${dependency} (${version}) is not compatible with @microcluster/nest, which requires ${api}. ${advice}`;
    throw new MicroclusterError('INCOMPATIBLE_DEPENDENCY', { dependency, api }, { message });
  }
}

/** @returns undefined if the package does not export its manifest. All outdated versions do. */
function installedVersion(
  { dependency, loadedBy }: Requirement,
  location: string,
): string | undefined {
  try {
    const importer = loadedBy ? createRequire(location).resolve(loadedBy) : location;
    const manifest: { version?: string } = createRequire(importer)(`${dependency}/package.json`);
    return manifest.version;
  } catch {
    return undefined;
  }
}
