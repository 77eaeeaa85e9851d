/**
 * Uses a Nest monorepo that Rspack builds, in a workspace whose `node_modules` is hoisted. Each test continues where
 * the previous one ended.
 */
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { blocksBelow } from '../docs/document.js';
import { expectCopyToServe } from './copied-project.js';
import { Dev, groups, READY } from './dev-run.js';
import { GeneratedProject } from './generated-project.js';

const MONOREPO = 'packages/shop';
/** As `nest generate app` and `nest generate library` write it. */
const NEST_CLI = {
  monorepo: true,
  root: 'apps/shop',
  sourceRoot: 'apps/shop/src',
  compilerOptions: { builder: 'rspack', tsConfigPath: 'tsconfig.json' },
  projects: {
    shop: { type: 'application', root: 'apps/shop', sourceRoot: 'apps/shop/src' },
    notes: { type: 'library', root: 'libs/notes', sourceRoot: 'libs/notes/src' },
  },
};

let workspace: GeneratedProject;
let dev: Dev;

async function run(script: string): Promise<string> {
  const { code, output } = await workspace.run(script, { npm_config_prefer_offline: 'true' });
  expect(code, output).toBe(0);
  return output;
}

beforeAll(async () => {
  workspace = await GeneratedProject.installed();
  const [settings, rspack] = await blocksBelow('docs/install.md', '## In a monorepo');
  await run(`
    rm node_modules/.package-lock.json
    npm install --save-dev @nestjs/cli@12 @rspack/core@2 webpack-node-externals@3 tsconfig-paths-webpack-plugin@4
    mkdir --parents ${MONOREPO}/{apps/shop,libs/notes}
    cp package.json tsconfig.json ${MONOREPO}
    mv src/notes ${MONOREPO}/libs/notes/src
    mv src ${MONOREPO}/apps/shop
    cd ${MONOREPO}
    sed --in-place "s#'./notes/#'../../../libs/notes/src/#; s#'../package.json#'../../../package.json#" apps/shop/src/*.ts
    npm pkg set scripts.build='nest build'
    ${settings.text}`);
  await workspace.write(`${MONOREPO}/nest-cli.json`, JSON.stringify(NEST_CLI));
  await workspace.write(`${MONOREPO}/rspack.config.js`, rspack.text);
}, 600_000);

afterAll(async () => {
  await groups.destroy();
  await workspace[Symbol.asyncDispose]();
});

it('runs the main file of the settings', async () => {
  dev = new Dev(join(workspace.path, MONOREPO), ['--members', '1']);

  expect(await dev.until(/Watching for changes|Waiting for a change/)).toMatch(READY);
  expect(await dev.notesOn('n1')).toEqual([]);
});

it('restarts after a change in a library, and generates a migration in the application', async () => {
  await workspace.edit(
    `${MONOREPO}/libs/notes/src/note.entity.ts`,
    'text: string;',
    'text: string; @Column({ default: false }) done: boolean;',
  );
  await dev.until(/add the column "notes"."done"/);

  const output = await run(`cd ${MONOREPO}; npm run migration:generate -- add-done`);

  expect(output).toContain('Updated the list in apps/shop/src/migrations/index.ts');
  await dev.until(READY);
  expect(await dev.notesOn('n1')).toEqual([]);
  await dev.signal('SIGINT');
});

it('builds a bundle that contains no path of the workspace', async () => {
  const output = await run(`
    cd ${MONOREPO}
    npm run bundle
    grep --recursive --files-with-matches --fixed-strings "$PROJECT" bundle || bundle/bin/notes --version`);

  expect(output).toMatch(/^0\.1\.0$/m);
  expect(output).not.toContain('Warning');
});

it("copies a workspace's package without its test keys, and then runs elsewhere", async () => {
  const output = await run(`
    mkdir --parents packages/shared/test node_modules/@acme
    echo '{ "name": "@acme/shared", "version": "1.0.0" }' > packages/shared/package.json
    openssl genpkey -algorithm ed25519 -out packages/shared/test/key.pem
    ln --symbolic ../../packages/shared node_modules/@acme
    cd ${MONOREPO}
    npm pkg set dependencies.@acme/shared=1.0.0
    npm run bundle -- --out "$PROJECT/../bundle"
    find "$PROJECT/../bundle/node_modules/@acme" -type f -printf 'shipped %P\\n'`);

  expect(output).toMatch(/^Warning: Left out .*test\/key\.pem: it contains a private key/m);
  expect(output.match(/^shipped .*/gm)).toEqual(['shipped shared/package.json']);
  await expectCopyToServe(workspace, output);
});

it('loads the database package although Rspack has bundled it, and warns about a bundle of that output', async () => {
  await workspace.write(
    `${MONOREPO}/apps/shop/src/main.ts`,
    "import { DqliteProcess } from '@microcluster/dqlite'; console.log(typeof DqliteProcess);",
  );
  await workspace.edit(
    `${MONOREPO}/rspack.config.js`,
    'additionalModuleDirs',
    'allowlist: [/^@microcluster/], additionalModuleDirs',
  );

  const output = await run(`cd ${MONOREPO}; npm run bundle; node dist/apps/shop/main.js`);

  expect(output).toMatch(/^Warning: .* does not import @microcluster\/nest.*^function$/ms);
});
