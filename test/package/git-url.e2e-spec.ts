/** Installs the packages from a git URL with npm and Yarn. */
import { cp } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { expect, it } from 'vitest';
import { blocksBelow } from '../docs/document.js';
import { Sandbox } from '../docs/sandbox.js';
import { ciTool } from '../support/ci-tool.js';
import { REPOSITORY } from '../support/programs.js';
import { LocalRegistry } from './local-registry.js';
import { NPM_12 } from './npm-versions.js';
import { ENGINE_WORKS, PACKAGES_WORK, USE_ENGINE, USE_PACKAGES } from './use-packages.js';

/** Paths that a fresh clone does not have. */
const LOCAL = /(^|\/)(\.git|node_modules|dist|build)$/;

/** Creates a git repository of the working tree, including uncommitted changes, and returns its path. */
async function cloneInto(sandbox: Sandbox): Promise<string> {
  const clone = join(sandbox.directory, 'clone');
  await cp(REPOSITORY, clone, {
    recursive: true,
    filter: (source) => !LOCAL.test(relative(REPOSITORY, source)),
  });
  const { code, output } = await sandbox.run(`
    cd clone
    git init --quiet
    git add --all
    git -c user.name=test -c user.email=test@localhost commit --quiet --message 'As it is'
  `);
  if (code !== 0) throw new Error(`cannot create the git repository: ${output}`);
  return clone;
}

it('an application gets all packages from one git URL, but only if the engine can be built', async () => {
  await using sandbox = await Sandbox.empty();
  const clone = await cloneInto(sandbox);
  const { code, output } = await sandbox.run(`
    mkdir application && cd application
    npm init --yes > /dev/null && npm pkg set type=module
    echo allow-git=root > .npmrc
    if XDG_CACHE_HOME="$PWD/../empty" MICROCLUSTER_ENGINE_SOURCE="$PWD/missing.tar.gz" \\
      npm install --loglevel=error --prefer-offline "git+file://${clone}"; then exit 1; fi
    npm install --prefer-offline "git+file://${clone}"
    ${USE_PACKAGES}
    rm -r node_modules
    npm ci --prefer-offline
    ${USE_PACKAGES}
    npm install
    ${USE_PACKAGES}
    ${USE_ENGINE}
    test ! -e node_modules/sqlite3
    mkdir dist && echo "import '@microcluster/nest';" > dist/main.js
    npx --no microcluster bundle
    ls bundle/node_modules/@microcluster/engine-*/lib/libdqlite.so.0
  `);

  expect(code, output).toBe(0);
  expect(output).toMatch(/Error: .*missing\.tar\.gz/);
  expect(output.split(PACKAGES_WORK)).toHaveLength(4);
  expect(output).toContain(ENGINE_WORKS);
}, 1_800_000);

const verdaccio = await ciTool('verdaccio');

it.runIf(NPM_12 && verdaccio)(
  'npm 12 follows the manual, and asks no registry for our packages',
  async () => {
    await using sandbox = await Sandbox.empty();
    await using registry = await LocalRegistry.start(verdaccio);
    const clone = await cloneInto(sandbox);
    const [install] = await blocksBelow('docs/install.md', '## From a git URL');
    const { code, output } = await sandbox.run(
      `mkdir application && cd application
    npm init --yes > /dev/null
    ${install.text.replace(/git\+https:\S+/, `git+file://${clone}`)}
    ${USE_PACKAGES}
    ${USE_ENGINE}`,
      {
        ...NPM_12,
        npm_config_userconfig: registry.path('npmrc'),
        npm_config_prefer_offline: 'true',
      },
    );

    expect(code, output).toBe(0);
    expect(output).toContain(PACKAGES_WORK + ENGINE_WORKS);
    expect(await registry.requests()).toEqual([]);
  },
  1_800_000,
);

it('Yarn installs the selected workspace with its code and the engine', async () => {
  await using sandbox = await Sandbox.empty();
  const clone = await cloneInto(sandbox);
  // Yarn rejects a URL without a host, so git rewrites this one to the local clone.
  const url = 'https://localhost/microcluster.git';
  const { code, output } = await sandbox.run(
    `
    npm install --prefix yarn @yarnpkg/cli-dist@4
    PATH="$PWD/yarn/node_modules/.bin:$PATH"
    mkdir application && cd application
    echo '{"private":true}' > package.json
    yarn config set npmRegistryServer "$(npm config get registry)"
    yarn config set nodeLinker node-modules
    yarn config set approvedGitRepositories --json '["${url}"]'
    yarn add '@microcluster/dqlite@${url}#workspace=@microcluster/dqlite' typeorm reflect-metadata
    ${USE_ENGINE}`,
    {
      GIT_CONFIG_COUNT: '1',
      GIT_CONFIG_KEY_0: `url.file://${clone}.insteadOf`,
      GIT_CONFIG_VALUE_0: url,
      YARN_GLOBAL_FOLDER: join(sandbox.directory, 'yarn', 'global'),
      YARN_ENABLE_TELEMETRY: '0',
      npm_config_prefer_offline: 'true',
    },
  );

  expect(code, output).toBe(0);
  expect(output).toContain(ENGINE_WORKS);
}, 1_800_000);
