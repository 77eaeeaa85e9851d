/** Follows Getting started in a project from the Nest CLI. `test/package` covers the plain npm project. */
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { REPOSITORY } from '../support/programs.js';
import { commandsOf } from './document.js';
import { Sandbox } from './sandbox.js';
import { APPLICATION_SECTIONS, expectTutorialOutput, tutorialBlocks } from './tutorial.js';

/** The project uses the repository's packages instead of downloading them. */
const OFFLINE_COMMANDS = [
  [/^npx @nestjs\/cli@12 new (.*)$/m, 'npx nest new $1 --skip-install --skip-git'],
  [/^npm install .*$/m, 'ln -s "$MODULES" node_modules'],
] as const;

it('the tutorial works in a project from nest new', async () => {
  await using sandbox = await Sandbox.create();
  const blocks = await tutorialBlocks('Start from the Nest CLI', ...APPLICATION_SECTIONS);
  let script = blocks.map(commandsOf).join('');
  for (const [documented, offline] of OFFLINE_COMMANDS) {
    expect(script).toMatch(documented);
    script = script.replace(documented, offline);
  }
  const env = { MODULES: join(REPOSITORY, 'node_modules') };
  const { code, output } = await sandbox.run(await sandbox.relocate(script), env);
  expect(code, output).toBe(0);
  expectTutorialOutput(output);
  await sandbox.idle();
}, 400_000);
