/** How a package in a registry differs from one that `npm run pack` writes. Its user has no clone. */
import { posix } from 'node:path';

/** A release has an engine for each of these platforms. */
export const ENGINES = ['arm64', 'x64'].map((arch) => `@microcluster/engine-linux-${arch}`);

/** The address is inserted into Markdown and into comments, so it may contain nothing that needs escaping. */
const REPOSITORY = /^(?:git\+)?(https:\/\/[\w.-]+(?::\d+)?(?:\/[\w.~-]+?)+?)(?:\.git)?\/?$/;

/**
 * @typedef {object} Origin
 * @property {string} repository the address of the repository's web page
 * @property {string} version the release, whose tag is `v${version}`
 * @property {string} folder the package's folder in the repository
 */

/**
 * @param {string} address of the web page, or of an HTTPS clone
 * @returns {string} the address of the web page
 */
export function parseRepository(address) {
  const [, page] = REPOSITORY.exec(address) ?? [];
  if (page !== undefined) return page;
  throw new Error(
    "--repository must be the repository's HTTPS address without credentials, such as https://example.org/team/microcluster",
  );
}

/** @type {(manifest: Record<string, unknown>, origin: Origin) => Record<string, unknown>} */
export function publishedManifest(manifest, origin) {
  const { repository, version, folder } = origin;
  // The only script, `prepack`, needs the clone.
  const { scripts: _, ...fields } = manifest;
  return {
    ...fields,
    homepage: addressOf('README.md', origin),
    repository: { type: 'git', url: `git+${repository}.git`, directory: folder },
    publishConfig: { access: 'public' },
    // In a folder or a clone, these entries would make npm ask a registry for packages of an unknown publisher.
    ...(manifest.name === '@microcluster/dqlite' && {
      optionalDependencies: Object.fromEntries(ENGINES.map((name) => [name, version])),
    }),
  };
}

/**
 * Makes the relative links of a README point to the release's tag.
 *
 * @type {(markdown: string, origin: Origin) => string}
 */
export function publishedReadme(markdown, origin) {
  return markdown.replaceAll(/(?<=\]\()(?![a-z]+:|#)[^)\s]+(?=\))/g, (link) =>
    addressOf(posix.join(origin.folder, link), origin),
  );
}

/**
 * Replaces the paths of the manual's pages, in the docstrings of a declaration file, with their addresses.
 *
 * @type {(code: string, origin: Origin) => string}
 */
export function publishedTypes(code, origin) {
  return code.replaceAll(/(?<![\w./-])docs\/[\w/-]+\.md\b/g, (path) => addressOf(path, origin));
}

function addressOf(path, { repository, version }) {
  return `${repository}/blob/v${version}/${path}`;
}
