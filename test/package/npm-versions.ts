/** The versions of npm on which the installation paths are tested, each with its own Node. */
import { dirname } from 'node:path';
import { ciTool } from '../support/ci-tool.js';

async function environmentOf(tool: string): Promise<{ PATH: string } | undefined> {
  const program = await ciTool(tool);
  return program === undefined ? undefined : { PATH: `${dirname(program)}:${process.env['PATH']}` };
}

/** On Node 22.13. */
export const NPM_11 = await environmentOf('npm-11');
/** On Node 26. */
export const NPM_12 = await environmentOf('npm-12');
