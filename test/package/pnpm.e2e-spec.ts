/** Uses a generated project with pnpm. Each test continues where the previous one ended. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { expectCopyToServe } from './copied-project.js';
import { GeneratedProject } from './generated-project.js';
import { PNPM } from './npm-versions.js';

describe.runIf(PNPM)('with pnpm, a generated project', () => {
  let project: GeneratedProject;

  beforeAll(async () => {
    project = await GeneratedProject.installed();
  });

  afterAll(async () => {
    await project[Symbol.asyncDispose]();
  });

  it('installs as it is', async () => {
    const { code, output } = await project.run(
      'rm -r node_modules package-lock.json; pnpm install',
      PNPM,
    );

    expect(code, output).toBe(0);
  });

  it('checks its migrations and builds a bundle, although npm refuses to run', async () => {
    // `pnpm init` writes this field.
    const devEngines = '"devEngines": { "packageManager": { "name": "pnpm" } },';
    await project.edit('package.json', '"scripts"', `${devEngines} "scripts"`);

    const { code, output } = await project.run(
      'pnpm migration:check; rm -r dist; pnpm bundle; bundle/bin/notes --version',
      PNPM,
    );

    expect(code, output).toBe(0);
    expect(output).toMatch(/migrations match.*^0\.1\.0$/ms);
    expect(output).not.toContain('Warning');
  });

  it('is copied once it has another package, and then runs elsewhere', async () => {
    const { code, output } = await project.run(
      'pnpm add @nestjs/mapped-types@12 class-validator@0.15; pnpm bundle --out ../bundle',
      PNPM,
    );

    expect(code, output).toBe(0);
    await expectCopyToServe(project, output);
  });
});
