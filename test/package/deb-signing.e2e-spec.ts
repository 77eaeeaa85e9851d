/** Follows the guide to signed updates in a generated project. */
import { spawnSync } from 'node:child_process';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { GeneratedProject } from './generated-project.js';

const hasDpkg = spawnSync('dpkg-shlibdeps', ['--version']).status === 0;
const DEB = 'npx microcluster deb --compression none --no-build --no-check';

describe.runIf(hasDpkg)('a project with a signing key', () => {
  let project: GeneratedProject;

  beforeAll(async () => {
    project = await GeneratedProject.installed();
    const prepared = await project.run(`set -e
      npm pkg set author='Ops <ops@example.com>'
      npx microcluster update generate-key ../notes.key | tail -1 | sh
      echo 'Faster search.' > ../notes.txt
      npm run --silent build`);
    if (prepared.code !== 0) throw new Error(prepared.output);
  });

  afterAll(() => project[Symbol.asyncDispose]());

  it('gets the same update file from deb and from update sign, and Git ignores it', async () => {
    const signing = '--signing-key ../notes.key --notes ../notes.txt';
    const { code, output } = await project.run(`set -e
      ${DEB} ${signing}
      npx microcluster update sign ${signing} --out ../signed notes_0.1.0_*.deb
      cmp notes_0.1.0.update ../signed/notes_0.1.0.update
      tar -xOf notes_0.1.0.update --wildcards '*.deb' | cmp - notes_0.1.0_*.deb
      git init --quiet; git check-ignore --quiet notes_0.1.0.update`);

    expect(code, output).toBe(0);
    expect(output).not.toContain('Warning');
  });

  it('is told how to sign a package that it has built without the key', async () => {
    const { output } = await project.run(`${DEB} --out unsigned && ls unsigned/*.update`);

    expect(output).toContain('microcluster update sign --signing-key FILE unsigned/notes_0.1.0_');
    expect(output).toContain('No such file');
  });

  it('cannot package code that contains the key', async () => {
    await project.run(`echo "\nglobalThis.key = \\\`$(cat ../notes.key)\\\`;" >> dist/main.js`);

    for (const command of [DEB, 'npx microcluster bundle --no-build --no-check']) {
      expect(await project.run(command)).toEqual({
        code: 1,
        output: expect.stringContaining('it contains the private key that signs updates'),
      });
    }
  });
});
