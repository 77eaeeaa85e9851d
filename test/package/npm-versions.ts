/** The versions of npm and pnpm on which the installation paths are tested, each with its own Node. */
import { realpathSync } from 'node:fs';
import { dirname } from 'node:path';
import { ciTool } from '../support/ci-tool.js';

async function environmentOf(tool: string): Promise<{ PATH: string } | undefined> {
  const program = await ciTool(tool);
  if (program === undefined) return undefined;
  // pnpm's launcher does not find its package through a link to the folder.
  return { PATH: `${realpathSync(dirname(program))}:${process.env['PATH']}` };
}

/** On Node 22.13. */
export const NPM_11 = await environmentOf('npm-11');
/** On Node 26. */
export const NPM_12 = await environmentOf('npm-12');
/** On Node 26. */
export const PNPM = await environmentOf('pnpm');
