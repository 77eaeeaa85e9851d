/** Checks that the manual's links resolve, its code compiles and its commands work. */
import { readFile, readdir } from 'node:fs/promises';
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { freeAddresses } from '../support/addresses.js';
import { REPOSITORY } from '../support/programs.js';
import { blocksBelow, blocksOf, codeBlocks, commandsOf } from './document.js';
import { Sandbox } from './sandbox.js';

const LONG_TEST_MS = 800_000;

const DOCUMENTS = [
  'README.md',
  'CHANGELOG.md',
  'CONTRIBUTING.md',
  'SECURITY.md',
  'examples/dns/README.md',
  'examples/notes/README.md',
  'libs/cli/README.md',
  'libs/console/README.md',
  'libs/create/README.md',
  'libs/dqlite/README.md',
  'libs/microcluster/README.md',
  'libs/services/README.md',
  'libs/testing/README.md',
  'libs/tools/README.md',
  ...(await readdir(join(REPOSITORY, 'docs'), { recursive: true }))
    .filter((file) => file.endsWith('.md'))
    .map((file) => `docs/${file}`)
    .toSorted(),
];

const FOR_USERS = DOCUMENTS.filter((path) => !path.startsWith('docs/internals/'));

/** Documents whose code other specs compile and run. */
const COMPILED_ELSEWHERE = new Set([
  'README.md',
  'examples/notes/README.md',
  'libs/testing/README.md',
  'docs/tutorial.md',
  'docs/operate/monitor.md',
  'docs/develop/add-a-console-page.md',
  'docs/develop/control-another-service.md',
  'docs/develop/move-an-application.md',
  'docs/develop/openapi.md',
  'docs/develop/test-your-application.md',
]);

async function scriptsOf(project: string): Promise<string[]> {
  const text = await readFile(join(REPOSITORY, project, 'package.json'), 'utf8');
  const manifest = z.object({ scripts: z.record(z.string(), z.string()) }).parse(JSON.parse(text));
  return Object.keys(manifest.scripts);
}

/** The programs of our published packages. */
const OUR_PROGRAMS = (await readdir(join(REPOSITORY, 'libs'))).flatMap((name) => {
  const path = join(REPOSITORY, 'libs', name, 'package.json');
  return existsSync(path) ? Object.keys(JSON.parse(readFileSync(path, 'utf8')).bin ?? {}) : [];
});
/** The programs of other packages that the reader's project has installed. */
const OTHER_PROGRAMS = ['nest', 'openapi-typescript', 'rolldown', 'tsc', 'typeorm'];

describe('every document', () => {
  it.each(DOCUMENTS)('%s links only to existing files', async (path) => {
    const text = await readFile(join(REPOSITORY, path), 'utf8');
    const links = [...text.matchAll(/\]\((?!https?:)([^)#]+)[^)]*\)/g)].map((m) => m[1] ?? '');
    const broken = links.filter((link) => !existsSync(resolve(REPOSITORY, dirname(path), link)));
    expect(broken).toEqual([]);
  });

  it.each(DOCUMENTS)('%s has code blocks only in languages that are tested', async (path) => {
    const languages = new Set((await codeBlocks(path)).map((block) => block.language));
    expect(['sh', 'ts', 'js', 'console', 'ini', 'yaml', 'text', 'mermaid']).toEqual(
      expect.arrayContaining([...languages]),
    );
  });

  it.each(DOCUMENTS)('%s names only npm scripts that exist', async (path) => {
    // The guides also describe the scripts of a generated project.
    const projects = path.startsWith('examples/') ? [dirname(path)] : ['.', 'libs/create/template'];
    const scripts = (await Promise.all(projects.map(scriptsOf))).flat();
    const text = await readFile(join(REPOSITORY, path), 'utf8');
    const named = [...text.matchAll(/npm run (\w[\w:-]*)/g)].map((match) => match[1] ?? '');
    expect(scripts).toEqual(expect.arrayContaining(named));
  });

  // For any other name, npx would download and run an unrelated package.
  it.each(DOCUMENTS)('%s passes only programs of published packages to npx', async (path) => {
    const text = await readFile(join(REPOSITORY, path), 'utf8');
    const named = [...text.matchAll(/\bnpx (?:-\S+ )*(?!file:)([\w@/-]+)/g)].map((m) => m[1]);
    expect([...OUR_PROGRAMS, ...OTHER_PROGRAMS]).toEqual(expect.arrayContaining(named));
  });

  it.each(FOR_USERS)('%s does not call microd, which is on no PATH', async (path) => {
    expect(await readFile(join(REPOSITORY, path), 'utf8')).not.toMatch(/(?:^|`|\$ )microd --/m);
  });

  it.each(DOCUMENTS)('%s has no main file that CommonJS cannot compile', async (path) => {
    const text = await readFile(join(REPOSITORY, path), 'utf8');
    expect(text).not.toMatch(/^await runDaemon\(/m);
  });

  it("the main package's README has the install command of the manual", async () => {
    const [install] = await blocksBelow('docs/install.md', '## From a registry');
    expect(await blocksOf('libs/microcluster/README.md', 'sh')).toEqual([install.text]);
  });

  it.each(DOCUMENTS.filter((path) => path !== 'docs/install.md'))(
    '%s says which registries to trust if it installs our unpublished packages',
    async (path) => {
      const text = await readFile(join(REPOSITORY, path), 'utf8');
      const commands = (await blocksOf(path, 'sh')).join('\n');
      expect(text.includes('install.md#from-a-registry') ? '' : commands).not.toMatch(
        /npm install .*@microcluster\//,
      );
    },
  );

  it('has code that compiles', { timeout: LONG_TEST_MS }, async () => {
    await using sandbox = await Sandbox.create();
    for (const [at, path] of DOCUMENTS.entries()) {
      if (COMPILED_ELSEWHERE.has(path)) continue;
      for (const source of await blocksOf(path, 'ts')) await sandbox.addSource(source, `d${at}`);
    }
    expect(await sandbox.run('npx tsc')).toEqual({ code: 0, output: '' });
  });
});

/** The commands with which the manual forms a cluster in this way. */
async function formationCommands(way: 'automatically' | 'with join tokens'): Promise<string[]> {
  const blocks = await blocksBelow('docs/operate/form-a-cluster.md', `## Form a cluster ${way}`);
  return blocks.filter(({ language }) => language === 'sh').map(commandsOf);
}

// Like a reader of these guides, the tests wait for promotions and for lost members, so they run concurrently.
it.concurrent(
  'the commands of the members guide form a cluster, and the other guides work on it in sequence',
  { timeout: LONG_TEST_MS },
  async () => {
    await using sandbox = await Sandbox.create();
    const form = await formationCommands('with join tokens');
    const members = [...form, ...(await blocksOf('docs/operate/members.md', 'sh'))];
    const commands = members.filter((block) => block.includes('/var/tmp/items/'));
    // The guide supposes that the third daemon is lost before the fifth one starts.
    const replacement = commands.findIndex((block) => block.includes('/var/tmp/items/5'));
    commands.splice(replacement, 0, 'kill -KILL %3');
    for (const guide of ['rotate-certificates', 'back-up-and-restore']) {
      commands.push(...(await blocksOf(`docs/operate/${guide}.md`, 'sh')));
      commands.push('npx microctl --state-dir /var/tmp/items/2 cluster list');
    }
    // By now the third member is lost, the fourth was removed, and a fifth has replaced it.
    for (const member of [5, 4, 2, 1]) {
      commands.push(`npx microctl --state-dir /var/tmp/items/${member} shutdown`);
    }
    const script = await sandbox.relocate(commands.join('\n'));
    const { code, output } = await sandbox.run(script);
    expect(code, output).toBe(0);
    const lists = output.split('\n').filter((line) => line.includes('"metadata":[{"id":1,'));
    expect({ lists, output }).toMatchObject({ lists: { length: 2 } });
    expect(output).toMatch(/\| c3 +\|/);
    expect(output).toMatch(/Restored \d+ rows in \d+ tables/);
    await sandbox.idle();
  },
);

it.concurrent(
  'the commands of the formation guide form a cluster automatically',
  { timeout: LONG_TEST_MS },
  async () => {
    await using sandbox = await Sandbox.create();
    const commands = [
      ...(await formationCommands('automatically')),
      'for name in n2 n3; do npx microctl --state-dir /var/tmp/formed/$name waitready; done',
      'npx microctl --state-dir /var/tmp/formed/n1 cluster list',
      'for name in n3 n2 n1; do npx microctl --state-dir /var/tmp/formed/$name shutdown; done',
    ];
    const { code, output } = await sandbox.run(await sandbox.relocate(commands.join('\n')));
    expect(code, output).toBe(0);
    expect(output.match(/\| n\d +\|/g), output).toHaveLength(3);
    await sandbox.idle();
  },
);

it.concurrent(
  'the commands of the recovery guide recover a cluster that lost two of three members',
  { timeout: LONG_TEST_MS },
  async () => {
    await using sandbox = await Sandbox.create();
    const form = await formationCommands('with join tokens');
    const recover = await blocksOf('docs/operate/recover.md', 'sh');
    const first = 'npx microctl --state-dir /var/tmp/items/1';
    const allVote = `until [ "$(${first} cluster list | grep -c '| voter')" = 3 ]; do sleep 1; done`;
    const commands = [
      ...form,
      allVote,
      'kill -KILL %2 %3',
      ...recover,
      `${first} cluster list`,
      `${first} shutdown`,
    ].join('\n');
    const { code, output } = await sandbox.run(await sandbox.relocate(commands));
    expect(code, output).toBe(0);
    expect(output.match(/Cluster changes applied/g)).toHaveLength(2);
    const members = output.slice(output.lastIndexOf('| NAME')).match(/\| c\d +\|/g);
    expect(members, output).toEqual(['| c1   |']);
    await sandbox.idle();
  },
);

it.concurrent(
  'the commands of the deployment guide move a member to dqlite',
  { timeout: LONG_TEST_MS },
  async () => {
    await using sandbox = await Sandbox.create();
    await sandbox.addDaemon();
    const blocks = await blocksBelow('docs/operate/deploy.md', '## Move from one machine to many');
    const commands = [
      ...blocks.map(commandsOf),
      'ls /var/tmp/single/database/embedded.db.before-dqlite',
      'npx microctl --state-dir /var/tmp/single shutdown',
    ];
    const { code, output } = await sandbox.run(await sandbox.relocate(commands.join('\n')));
    expect(code, output).toBe(0);
    await sandbox.idle();
  },
);

it.each([
  ['docs/README.md', false],
  ['docs/internals/README.md', true],
])('the index %s links to each of its pages', async (index, isForContributors) => {
  const text = await readFile(join(REPOSITORY, index), 'utf8');
  const pages = DOCUMENTS.filter((path) => path.startsWith('docs/') && path !== index)
    .filter((path) => /^docs\/(internals|contributing)\//.test(path) === isForContributors)
    .map((path) => relative(dirname(index), path));
  expect(pages.filter((page) => !text.includes(`](${page})`))).toEqual([]);
});

it('the example of @microcluster/dqlite runs', async () => {
  await using sandbox = await Sandbox.create();
  for (const source of await blocksOf('docs/develop/use-dqlite-without-nest.md', 'ts')) {
    await sandbox.addSource(source);
  }
  const [address = ''] = await freeAddresses(1);
  const { code, output } = await sandbox.run('npx tsc && node dist/main.js', {
    ADDRESS: address,
    DATA: join(sandbox.directory, 'data'),
  });
  expect({ code, output }).toEqual({ code: 0, output: 'notes: 1\n' });
  await sandbox.idle();
});

it('every test in the table of guarantees exists', async () => {
  const text = await readFile(join(REPOSITORY, 'docs/internals/guarantees.md'), 'utf8');
  const paths = [...text.matchAll(/`((?:test|libs)\/[^`\s]+)`/g)].map((match) => match[1] ?? '');
  expect(paths.length).toBeGreaterThan(50);
  expect(paths.filter((path) => !existsSync(join(REPOSITORY, path)))).toEqual([]);
});
