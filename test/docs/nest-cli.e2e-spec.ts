/** An application in a project from the Nest CLI. `test/package` covers plain npm projects and generated ones. */
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { REPOSITORY } from '../support/programs.js';
import { expectFailoverOutput, failoverScript } from './minimal-project.js';
import { Sandbox } from './sandbox.js';

/** The project uses the repository's packages instead of downloading them. */
const CREATE = `
  npx nest new notes --package-manager npm --no-observe --skip-install --skip-git
  cd notes
  rm src/app.controller.ts src/app.controller.spec.ts src/app.service.ts test/app.e2e-spec.ts
  ln -s "$MODULES" node_modules`;

it('a project from nest new forms a cluster that survives the loss of its leader', async () => {
  await using sandbox = await Sandbox.create();
  const { code, output } = await sandbox.run(`${CREATE}\n${await failoverScript(sandbox)}`, {
    MODULES: join(REPOSITORY, 'node_modules'),
  });
  expect(code, output).toBe(0);
  expectFailoverOutput(output);
  await sandbox.idle();
}, 400_000);
