/** Publishes a release to a local registry, and installs it from there without a clone. The tests run in order. */
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { blocksBelow } from '../docs/document.js';
import { expectFailoverOutput, failoverScript } from '../docs/minimal-project.js';
import { Sandbox } from '../docs/sandbox.js';
import { ciTool } from '../support/ci-tool.js';
import { REPOSITORY, VERSION } from '../support/programs.js';
import { Dev, groups, READY } from './dev-run.js';
import { GeneratedProject } from './generated-project.js';
import { LocalRegistry, REPOSITORY_URL } from './local-registry.js';
import { NPM_11, NPM_12 } from './npm-versions.js';
import { followTutorial } from './tutorial.js';
import { ENGINE_WORKS, USE_ENGINE, withoutCompilers } from './use-packages.js';

const LIMIT = { timeout: 900_000 };
const ENGINE = `engine-linux-${process.arch}`;
const LIBRARIES = ['dqlite', 'nest', 'cli', 'console', 'services', 'testing', 'tools', 'create'];
const TAG_URL = `${REPOSITORY_URL}/blob/v${VERSION}/`;

const verdaccio = await ciTool('verdaccio');

describe.runIf(verdaccio && NPM_11 && NPM_12)('a release', () => {
  let registry: LocalRegistry;
  let compilers: ReturnType<typeof withoutCompilers>;

  beforeAll(async () => {
    registry = await LocalRegistry.start(verdaccio);
    compilers = withoutCompilers(registry.path('compilers'));
    const { code, output } = await registry.build();
    if (code !== 0) throw new Error(output);
  }, LIMIT.timeout);

  afterAll(async () => {
    await groups.destroy();
    await registry[Symbol.asyncDispose]();
  });

  const userOf = (npm) => ({ ...registry.env, PATH: `${compilers.folder}:${npm.PATH}` });
  const read = (name: string, ...files: string[]) =>
    execFileSync('tar', ['-xOf', registry.tarball(name), '--wildcards', ...files], {
      encoding: 'utf8',
      maxBuffer: 2 ** 26,
    });

  async function generate(npm): Promise<GeneratedProject> {
    const [, fromRegistry] = await blocksBelow('docs/tutorial.md', '## Generate the project');
    const script = `mkdir notes && cd notes\nnpm_config_yes=true ${fromRegistry.text}`;
    return GeneratedProject.madeBy(script, userOf(npm));
  }

  it.each([...LIBRARIES, ENGINE])(
    'has a package %s that names its source, and needs no clone',
    (name) => {
      const { repository, scripts } = JSON.parse(read(name, 'package/package.json'));
      const readme = read(name, 'package/README.md');
      const code = name === ENGINE ? '' : read(name, 'package/dist/*.d.ts');
      const paths = `${readme}${code}`
        .split(TAG_URL)
        .slice(1)
        .map((rest) => /^[\w./-]*\w/.exec(rest)[0]);

      expect(repository.url).toBe(`git+${REPOSITORY_URL}.git`);
      expect(existsSync(join(REPOSITORY, repository.directory))).toBe(true);
      expect(scripts).toBeUndefined();
      expect(readme.match(/\]\((?!https:|#).*?\)/g)).toBeNull();
      expect(code.match(/see docs\/.*/g)).toBeNull();
      expect(paths.filter((path) => !existsSync(join(REPOSITORY, path)))).toEqual([]);
    },
  );

  it('is not published without both engines, or under another tag', async () => {
    expect(await registry.publish()).toEqual({
      code: 1,
      output: expect.stringMatching(/lacks @microcluster\/engine-linux-\w+\. Run/),
    });
    expect(await registry.publish('v0.0.1')).toEqual({
      code: 1,
      output: expect.stringContaining('does not belong to v0.0.1'),
    });
    expect(await registry.requests()).toEqual([]);
  });

  it.for([
    { version: 11, npm: NPM_11 },
    { version: 12, npm: NPM_12 },
  ])('is not requested by npm $version when it installs from a folder', LIMIT, async ({ npm }) => {
    await using sandbox = await Sandbox.empty();

    const { code, output } = await sandbox.run(
      `[ -e "$PACKAGES" ] || npm run --prefix "$CLONE" pack -- "$PACKAGES"
      npm init --yes && npm install "$PACKAGES"/*.tgz
      ${USE_ENGINE}`,
      { ...userOf(npm), CLONE: REPOSITORY, PACKAGES: registry.path('packed') },
    );

    expect(code, output).toBe(0);
    expect(output).toContain(ENGINE_WORKS);
    expect(await registry.requests()).toEqual([]);
  });

  it('is published with the engines first, and only once', LIMIT, async () => {
    expect(await registry.addOtherEngine()).toMatchObject({ code: 0 });
    const names = ['engine-linux-arm64', 'engine-linux-x64', ...LIBRARIES];
    const lines = (format) =>
      names.map((name) => format(`@microcluster/${name} ${VERSION}`)).join('');

    expect(await registry.publish()).toEqual({
      code: 0,
      output: lines((it) => `Published ${it}\n`),
    });
    expect(await registry.publish()).toEqual({
      code: 0,
      output: lines((it) => `${it} is already published\n`),
    });
    expect(await registry.requests()).not.toEqual([]);
  });

  it.for([
    { version: 11, npm: NPM_11 },
    { version: 12, npm: NPM_12 },
  ])(
    'runs an existing project on three members with npm $version',
    LIMIT,
    async ({ version, npm }) => {
      await using sandbox = await Sandbox.empty();
      const [install] = await blocksBelow('docs/install.md', '## From a registry');

      const { code, output } = await sandbox.run(
        `echo "npm $(npm --version)"
      npm init --yes && npm pkg set type=module scripts.build=tsc
      npm install @nestjs/common @nestjs/core @nestjs/typeorm typeorm
      npm install --save-dev typescript @types/node@20
      npx tsc --init --rootDir src --outDir dist --types node --experimentalDecorators --emitDecoratorMetadata
      npm install @microcluster/nest
      echo installed: $(ls node_modules/@microcluster).
      ${USE_ENGINE}
      ${install.text}
      ${await failoverScript(sandbox)}`,
        userOf(npm),
      );

      expect(code, output).toBe(0);
      expect(output).toContain(`npm ${version}.`);
      expect(output).toContain(`installed: dqlite ${ENGINE} nest.`);
      expect(output).toContain(ENGINE_WORKS);
      expectFailoverOutput(output);
      await sandbox.idle();
    },
  );

  it(
    'generates a project with npm 11, which replicates a note to three members',
    LIMIT,
    async () => {
      await using project = await generate(NPM_11);
      const dev = new Dev(project.path, [], project.env);
      await dev.until(READY);

      await project.run(`curl ${dev.member('n1').url} --json '{"text":"hello"}'`);

      for (const name of ['n1', 'n2', 'n3']) {
        expect(await dev.notesOn(name)).toEqual([{ id: 1, text: 'hello' }]);
      }
      const typeorm = await readFile(
        join(project.path, 'node_modules/typeorm/package.json'),
        'utf8',
      );
      expect(JSON.parse(typeorm).version).toMatch(/^1\.1\./);
      await dev.signal('SIGINT');
    },
  );

  describe('in the tutorial, with npm 12', () => {
    followTutorial(() => generate(NPM_12));
  });

  it('has compiled nothing', () => {
    expect(compilers.calls()).toBe('');
  });
});
