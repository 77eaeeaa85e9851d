/** The versions of npm and pnpm on which the installation paths are tested. */
import { realpathSync } from 'node:fs';
import { dirname } from 'node:path';
import { ciTool } from '../support/ci-tool.js';

async function environmentOf(tool: string): Promise<{ PATH: string } | undefined> {
  const program = await ciTool(tool);
  if (program === undefined) return undefined;
  // pnpm's launcher does not find its package through a link to the folder.
  return { PATH: `${realpathSync(dirname(program))}:${process.env['PATH']}` };
}

export const NPM_11 = await environmentOf('npm-11');
export const NPM_12 = await environmentOf('npm-12');
export const PNPM = await environmentOf('pnpm');
