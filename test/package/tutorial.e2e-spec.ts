/** Follows Getting started literally, with packages that npm installs from their tarballs. */
import { expect, it } from 'vitest';
import { expectTutorialOutput } from '../docs/tutorial.js';
import { InstalledProject } from './installed-project.js';

it('the tutorial forms a cluster that survives the loss of its leader', async () => {
  await using project = await InstalledProject.fromTutorial('end');
  const { code, output } = project.printed;
  expect(code, output).toBe(0);
  expectTutorialOutput(output);
  await project.idle();
});
