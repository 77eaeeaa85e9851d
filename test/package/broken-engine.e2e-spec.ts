/** An engine that is installed, but was built for a later glibc. */
import { dirname } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { freeAddresses } from '../support/addresses.js';
import { unpatchedLibraryFile, isDebian } from '../support/debian-library.js';
import { BREAK_ENGINE } from './broken-engine.js';
import { GeneratedProject } from './generated-project.js';

let project: GeneratedProject;

beforeAll(async () => {
  project = await GeneratedProject.installed();
  const { code, output } = await project.run(
    `${BREAK_ENGINE}; npm pkg set author='Notes <notes@example.com>'; npm run build`,
  );
  if (code !== 0) throw new Error(output);
});

afterAll(async () => {
  await project[Symbol.asyncDispose]();
});

it.each(['bundle', 'deb'])("npm run %s fails with the loader's error", async (script) => {
  const { code, output } = await project.run(`npm run ${script}`);

  expect(output).toMatch(/^Error: Cannot load the pinned engine.*GLIBC_2\.99/m);
  expect(code).toBe(1);
  expect((await project.run('ls -A')).output).not.toMatch(/bundle|\.deb/);
});

it.runIf(isDebian)(
  "a bootstrap names the cause, and does not use the distribution's build",
  async () => {
    const [address, web] = await freeAddresses(2);
    const env = {
      STATE_DIR: `${project.path}/../state`,
      HTTP_ADDRESS: web,
      LD_LIBRARY_PATH: dirname(await unpatchedLibraryFile()),
    };

    const { code, output } = await project.run(
      `node dist/main.js > log 2>&1 &
    trap 'node dist/cli.js shutdown' EXIT
    node dist/cli.js waitready --timeout 2m && node dist/cli.js init n1 ${address} --bootstrap`,
      env,
    );

    expect(output).toMatch(/Cannot load the pinned engine.*GLIBC_2\.99.*npm run pack/s);
    expect(code).toBe(1);
  },
);
