/** A maintainer's work with real Git, on a small release with two patches. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, it } from 'vitest';
import { temporaryFolder } from '../libs/engine/support/folder.fixture.js';
import { exportSeries } from './engine-patches/export.mjs';
import { PatchTree } from './engine-patches/patch-tree.mjs';
import { saveSeries } from './engine-patches/save.mjs';

const RELEASE = Array.from({ length: 40 }, (_, at) => `\tstep(${at + 1});\n`).join('');
const header = (title: string) =>
  `From: A <a@example.com>\nSubject: ${title}\n\nA reason.\n\nTest: a.spec.ts\n`;
/** It has less context than Git would write. */
const diffAt = (line: number) =>
  `---\n--- a/a.c\n+++ b/a.c\n@@ -${line},2 +${line},2 @@\n \tstep(${line});\n-\tstep(${line + 1});\n+\tfixed(${line + 1});\n`;
const FILES = {
  'c/own.c': 'own\n',
  'patches/libdqlite/first.patch': `${header('First')}File: own.c\n${diffAt(10)}`,
  'patches/libdqlite/second.patch': `${header('Second')}${diffAt(30)}`,
  'patches/libdqlite/series': 'first.patch\nsecond.patch\n',
};

function write(file: string, text: string): void {
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, text);
}

async function exported() {
  const [engine, parent] = [await temporaryFolder(), await temporaryFolder()];
  for (const [path, text] of Object.entries(FILES)) write(join(engine, path), text);
  const tree = new PatchTree(parent, 'libdqlite', '1.0', engine);
  const exportAgain = (release = RELEASE) =>
    exportSeries(tree, async (_, target) => {
      write(join(target, 'a.c'), release);
      return tree.pinned;
    });
  await exportAgain();
  const env = { PATH: process.env['PATH'], GIT_EDITOR: 'true' };
  const sh = (script: string) =>
    execFileSync('sh', ['-ec', script], { cwd: tree.folder, env, stdio: 'pipe' }).toString();
  sh('git config user.name B; git config user.email b@example.com');
  const files = () =>
    Object.fromEntries(
      ['c', 'patches/libdqlite']
        .flatMap((folder) => readdirSync(join(engine, folder)).map((name) => `${folder}/${name}`))
        .map((path) => [path, readFileSync(join(engine, path), 'utf8')]),
    );
  const save = () => {
    saveSeries([tree]);
    return files();
  };
  return { tree, engine, sh, files, save, exportAgain };
}

it("changes no byte without an edit, whatever Git's configuration is", async () => {
  const { sh, save } = await exported();
  sh(`git config diff.noprefix true; git config diff.context 9; git config core.autocrlf true
    rm a.c; git checkout a.c; git rebase --force-rebase release`);

  expect(save()).toEqual(FILES);
});

it('rewrites only the edited patch, although the lines of the next one move', async () => {
  const { sh, save } = await exported();
  sh(`git config diff.noprefix true
    sed -i '1i int main(void)' a.c; sed -i 's/fixed(11)/better(11)/' a.c
    git commit -a --fixup HEAD~; git rebase -i --autosquash release`);

  expect(save()).toEqual({
    ...FILES,
    'patches/libdqlite/first.patch': expect.stringMatching(/\+\+\+ b\/a.c\n[^]*\+\tbetter\(11\)/),
  });
});

it('saves an edit to a file of c/ without a new patch', async () => {
  const { sh, save } = await exported();
  sh('echo edited > microcluster/own.c; git commit -am Edit');

  expect(save()).toEqual({ ...FILES, 'c/own.c': 'edited\n' });
});

it('saves new, reordered and dropped patches, which export to the same tree', async () => {
  const { tree, engine, sh, save, exportAgain } = await exported();
  sh(`git reset --hard release; echo new > b.c; printf end >> a.c
    mkdir microcluster; echo new > microcluster/new.c; git add .
    git commit -m 'Add a step' -m 'Why.' -m 'Test: b.spec.ts'; git cherry-pick saved`);
  const edited = sh('git rev-parse HEAD:');

  expect(save()).toEqual({
    'c/new.c': 'new\n',
    'patches/libdqlite/add-a-step.patch': expect.stringMatching(
      /^From: B <b@example.com>\nSubject: Add a step\n\nWhy.\n\nTest: b.spec.ts\nFile: new.c\n---\n/,
    ),
    'patches/libdqlite/second.patch': FILES['patches/libdqlite/second.patch'],
    'patches/libdqlite/series': 'add-a-step.patch\nsecond.patch\n',
  });
  write(join(engine, 'patches/libdqlite/series'), 'second.patch\nadd-a-step.patch\n');
  await exportAgain();
  expect(tree.readCommit('HEAD').message).toContain('Add a step');
  expect(sh('git rev-parse HEAD:')).toBe(edited);
});

it.each([
  ['echo x >> a.c', 'uncommitted changes'],
  ['touch microcluster/new.c', 'uncommitted changes'],
  ['git rebase --exec false release || true', 'unfinished rebase'],
  ['echo x >> a.c; git commit -a --fixup HEAD', 'squash it'],
  ['chmod +x a.c; git commit -a --amend', 'cannot hold the mode'],
  [String.raw`printf '\0' > b; git add b; git commit --amend`, 'binary'],
  ['echo x >> a.c; git commit -a -C HEAD', 'Two commits'],
  ['git commit --amend -m T -m "Test: a" -m "Patch: ../x"', 'Name it'],
])('saves nothing after: %s', async (script, message) => {
  const { sh, save, files } = await exported();
  sh(script);

  expect(save).toThrow(message);
  expect(files()).toEqual(FILES);
});

it.each([
  ['echo work >> a.c', 'uncommitted changes'],
  ['echo work >> a.c; git commit -a --amend', 'older than the patches'],
])('overwrites neither a newer series nor the work after: %s', async (script, message) => {
  const { engine, sh, save, files, exportAgain } = await exported();
  sh(script);
  expect(await exportAgain()).toContain('was not changed');
  write(join(engine, 'c/own.c'), 'newer\n');

  await expect(exportAgain()).rejects.toThrow(message);
  expect(save).toThrow(message);
  expect(sh('tail -n 1 a.c')).toBe('work\n');
  expect(files()['c/own.c']).toBe('newer\n');

  sh('git stash; git branch unsaved && git reset --hard saved');
  await exportAgain();
  expect(sh('cat microcluster/own.c')).toBe('newer\n');
  expect(sh('git log --all -m --patch')).toContain('+work');
});

it('does not save an earlier commit that is only checked out', async () => {
  const { sh, save } = await exported();
  sh('git checkout --quiet HEAD^');

  expect(save).toThrow('is not on a branch');
});

it('does not export into a folder with other files', async () => {
  const { engine } = await exported();
  const tree = new PatchTree(join(engine, 'patches'), 'libdqlite', '1.0', engine);

  await expect(exportSeries(tree, async () => '1.0')).rejects.toThrow('is not empty');
  expect(existsSync(join(tree.folder, '.git'))).toBe(false);
});

it('moves the series to a new release with a rebase', async () => {
  const { tree, sh, save, exportAgain } = await exported();
  tree.pinned = '1.1';
  expect(save).toThrow('lacks the pinned release');
  expect(await exportAgain(RELEASE.replace('step(31)', 'other(31)'))).toContain('git rebase');
  expect(save).toThrow('git rebase release');

  sh(`git rebase release || git checkout --theirs a.c; git add a.c; git rebase --continue`);

  expect(save()).toEqual({
    ...FILES,
    'patches/libdqlite/second.patch': expect.stringContaining('-\tother(31);\n+\tfixed(31);'),
  });
});
