/** Derives a Debian package's metadata from `package.json`. */
import { z } from 'zod';
import { ToolError } from '../tool-error.js';

const SEMVER = /^(\d+\.\d+\.\d+)(?:-([\dA-Za-z.-]+))?(\+[\dA-Za-z.-]+)?$/;
/** npm's notation: `Name <email> (url)`. */
const PERSON = /^([^<>()]*[^<>()\s])\s*<([^<>\s@]+@[^<>\s@]+)>/;

/** Line breaks would start new fields in the control file. */
const line = z.string().transform((text) => text.replaceAll(/[\s\p{Cc}]+/gu, ' ').trim());

const manifestSchema = z.object({
  version: line.catch(''),
  description: line.catch(''),
  license: line.catch('UNLICENSED'),
  homepage: line.pipe(z.url()).optional().catch(undefined),
  author: z
    .union([
      line,
      z.object({ name: line, email: line }).transform(({ name, email }) => `${name} <${email}>`),
    ])
    .catch(''),
});

export interface Metadata {
  /** In Debian's notation. */
  readonly version: string;
  readonly description: string;
  readonly license: string;
  readonly homepage: string | undefined;
  /** `Name <email>`. */
  readonly maintainer: string;
  /** The time of the changelog entry and of all files. */
  readonly date: Date;
}

/** @throws {ToolError} that lists everything that is missing */
export function packageMetadata(manifest: unknown, sourceDateEpoch = ''): Metadata {
  const { description, license, homepage, author, ...rest } = manifestSchema.parse(manifest);
  const version = debianVersion(rest.version);
  const [, name, email] = PERSON.exec(author) ?? [];
  const missing = [
    ...(version === undefined ? ['version=1.0.0'] : []),
    ...(description === '' ? ['description="What the application does"'] : []),
    ...(name === undefined ? ['author="Your Name <you@example.com>"'] : []),
  ];
  if (version === undefined || missing.length > 0) {
    throw new ToolError(
      'A Debian package needs a semantic version, a description, and an author with an email address. Complete package.json:\n' +
        missing.map((setting) => `  npm pkg set ${setting}`).join('\n'),
    );
  }
  const maintainer = `${name} <${email}>`;
  return { version, description, license, homepage, maintainer, date: dateOf(sourceDateEpoch) };
}

/**
 * dpkg sorts `~` before the end of a version, so a pre-release precedes its release. A hyphen would begin a Debian
 * revision.
 *
 * @returns `undefined` unless `version` is a semantic version
 */
export function debianVersion(version: string): string | undefined {
  const [, release, preRelease, build = ''] = SEMVER.exec(version) ?? [];
  if (release === undefined) return undefined;
  const suffix = preRelease === undefined ? build : `~${preRelease}${build}`;
  return release + suffix.replaceAll('-', '.');
}

function dateOf(sourceDateEpoch: string): Date {
  if (sourceDateEpoch === '') return new Date(Math.floor(Date.now() / 1000) * 1000);
  if (/^\d{1,10}$/.test(sourceDateEpoch)) return new Date(Number(sourceDateEpoch) * 1000);
  throw new ToolError(
    `SOURCE_DATE_EPOCH must be a number of seconds since 1970, such as the output of "git log -1 --format=%ct", but is ${JSON.stringify(sourceDateEpoch)}.`,
  );
}
