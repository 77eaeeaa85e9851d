import { mkdirSync, readFileSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { createProject, type ProjectOptions } from './create-project.js';
import { ENGINE, LIBRARIES, tarballFolder, temporaryFolder } from './folder.fixture.js';

const VERSION = '1.2.3';

function create(directory: string, options: Partial<ProjectOptions> = {}): Promise<void> {
  return createProject({
    directory,
    name: 'shop',
    template: fileURLToPath(new URL('../template', import.meta.url)),
    origin: { kind: 'registry' },
    version: VERSION,
    install: false,
    signal: new AbortController().signal,
    log: () => undefined,
    ...options,
  });
}

function fromTarballs(names: readonly string[]): Partial<ProjectOptions> {
  return { origin: { kind: 'tarballs', directory: tarballFolder(names, VERSION) } };
}

/** The specifiers of our packages in the project's manifest, by name without the scope. */
function specifiersIn(project: string): Record<string, string> {
  const manifest = JSON.parse(readFileSync(join(project, 'package.json'), 'utf8'));
  const { dependencies, devDependencies, optionalDependencies } = manifest;
  return Object.fromEntries(
    Object.entries<string>({ ...dependencies, ...devDependencies, ...optionalDependencies })
      .filter(([name]) => name.startsWith('@microcluster/'))
      .map(([name, specifier]) => [name.replace('@microcluster/', ''), specifier]),
  );
}

it('gives the first migration the current time as its timestamp', async () => {
  const [project, began] = [temporaryFolder(), Date.now()];

  await create(project);

  const read = (file: string) => readFileSync(join(project, 'src/migrations', file), 'utf8');
  const timestamp = Number(/\[CreateNotes(\d+)\]/.exec(read('index.ts'))?.[1]);
  expect(timestamp).toBeGreaterThanOrEqual(began);
  expect(read(`${timestamp}-create-notes.ts`)).toContain(`class CreateNotes${timestamp} `);
});

it('fills in the name, and restores the names of dotfiles', async () => {
  const project = temporaryFolder();

  await create(project);

  const paths = readdirSync(project, { recursive: true, encoding: 'utf8' });
  const texts = paths
    .filter((path) => statSync(join(project, path)).isFile())
    .map((path) => readFileSync(join(project, path), 'utf8'));
  expect(paths).toEqual(expect.arrayContaining(['.gitignore', '.dockerignore', 'src/main.ts']));
  // The formatter turns a placeholder in Markdown text into bold text.
  expect([...paths, ...texts].filter((text) => /__name__|\*\*name\*\*/.test(text))).toEqual([]);
  expect(readFileSync(join(project, 'src/cli.ts'), 'utf8')).toContain("name: 'shopctl'");
});

describe('our packages', () => {
  it("come from the registry in the generator's version", async () => {
    const project = temporaryFolder();

    await create(project);

    expect(specifiersIn(project)).toEqual(Object.fromEntries(LIBRARIES.map((it) => [it, VERSION])));
  });

  it('are copied into the project from a folder', async () => {
    const project = temporaryFolder();

    await create(project, fromTarballs([...LIBRARIES, ENGINE, 'create']));

    const specifiers = specifiersIn(project);
    expect(Object.keys(specifiers).sort()).toEqual([...LIBRARIES, ENGINE].sort());
    for (const [name, specifier] of Object.entries(specifiers)) {
      expect(readFileSync(join(project, specifier.replace('file:', '')), 'utf8')).toBe(name);
    }
  });

  it('include the engines of both architectures, as optional dependencies', async () => {
    const project = temporaryFolder();
    const engines = ['engine-linux-arm64', 'engine-linux-x64'];

    await create(project, fromTarballs([...LIBRARIES, ...engines]));

    const manifest = JSON.parse(readFileSync(join(project, 'package.json'), 'utf8'));
    expect(Object.keys(manifest.optionalDependencies)).toEqual(
      engines.map((it) => `@microcluster/${it}`),
    );
    expect(Object.keys(manifest.dependencies).join()).not.toContain('engine');
  });

  it('may lack the engine, with a warning', async () => {
    const project = temporaryFolder();
    const lines: string[] = [];

    await create(project, { ...fromTarballs(LIBRARIES), log: (line) => lines.push(line) });

    expect(Object.keys(specifiersIn(project)).sort()).toEqual(LIBRARIES);
    expect(lines.at(-1)).toMatch(/^Warning: .* cannot form a cluster/);
  });
});

describe('a failure', () => {
  it('leaves a folder that is not empty unchanged', async () => {
    const project = temporaryFolder();
    writeFileSync(join(project, 'README.md'), 'mine');

    await expect(create(project)).rejects.toThrow('is not empty: it contains README.md');

    expect(readdirSync(project)).toEqual(['README.md']);
    expect(readFileSync(join(project, 'README.md'), 'utf8')).toBe('mine');
  });

  it('leaves a file unchanged', async () => {
    const file = join(temporaryFolder(), 'shop');
    writeFileSync(file, 'mine');

    await expect(create(file)).rejects.toThrow('it is a file');

    expect(readFileSync(file, 'utf8')).toBe('mine');
  });

  it('removes the folders that were created, and keeps an empty one that existed', async () => {
    const parent = temporaryFolder();
    mkdirSync(join(parent, 'empty'));
    const incomplete = fromTarballs(['cli']);

    for (const path of ['a/b/shop', 'empty']) {
      await expect(create(join(parent, path), incomplete)).rejects.toThrow(
        'has no microcluster-console-1.2.3.tgz',
      );
    }

    expect(readdirSync(parent, { recursive: true })).toEqual(['empty']);
  });
});
