/** Copies the running Node into a bundle. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { ToolError } from '../tool-error.js';
import type { FileTree } from './file-tree.js';

/** Not in `bin`, where it would replace the machine's Node for a user who adds that folder to the `PATH`. */
export const NODE = 'libexec/node';
export const NODE_LICENSE = 'licenses/node.txt';

/** Where the official archives and images, and the packages of distributions, keep the license. */
const LICENSE_PATHS = [
  'share/doc/nodejs/LICENSE',
  'share/doc/nodejs/copyright',
  'share/doc/node/LICENSE',
  'LICENSE',
];

const ADVICE = 'Run this command with an official build from https://nodejs.org.';

/** The day after which a major version of Node gets no security updates. */
const END_OF_LIFE: Readonly<Record<string, string>> = {
  26: '2029-04-30',
};

/** @param version such as `26.15.1` */
export function endOfLifeWarning(version: string, now: Date): string | undefined {
  const end = END_OF_LIFE[Number.parseInt(version, 10)];
  if (end === undefined || now.toISOString().slice(0, 10) <= end) return undefined;
  return `Warning: The included Node ${version} has had no security updates since ${end}. Run this command with a maintained version of Node.`;
}

/** @throws {ToolError} if the executable does not work alone, or its license is missing */
export async function copyNode(bundle: FileTree): Promise<void> {
  const { execPath, config } = process;
  if (String(Reflect.get(config.variables, 'node_shared')) === 'true') {
    throw new ToolError(
      `Cannot include ${execPath}: it needs libnode and other files of its distribution. ${ADVICE}`,
    );
  }
  const license = LICENSE_PATHS.map((path) => join(execPath, '../..', path)).find((path) =>
    existsSync(path),
  );
  if (license === undefined) {
    throw new ToolError(`Cannot include ${execPath}: its license file is missing. ${ADVICE}`);
  }
  const warning = endOfLifeWarning(process.versions.node, new Date());
  if (warning !== undefined) console.warn(warning);
  await bundle.copy(execPath, NODE);
  await bundle.copy(license, NODE_LICENSE);
}
