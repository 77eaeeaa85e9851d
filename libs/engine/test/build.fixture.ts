/** Builds test programs from the source of libdqlite, in a temporary folder. */
import { copyFile, cp, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { availableParallelism, tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll } from 'vitest';
import { runOrThrow } from '../support/run.mjs';
import { findDependencies } from '../dependencies.mjs';
import { prepareTree } from '../recipe.mjs';
import { obtainSource, unpack } from '../source.mjs';
import { addReproduction, type Report } from './reports.fixture.js';

export const TEST_FOLDER = dirname(fileURLToPath(import.meta.url));

/** Upstream's tests ignore TMPDIR, and leave their files behind when they fail. */
const FILES_WITH_TMP_PATH = ['test/lib/fs.h', 'test/raft/lib/dir.c', 'test/unit/test_vfs.c'];

export interface Build {
  /** The source tree, which contains the programs. */
  readonly tree: string;
  /** The environment in which the programs find their libraries. */
  readonly env: NodeJS.ProcessEnv;
  /** Builds programs again after a change to the tree. */
  make(programs: readonly string[]): Promise<void>;
}

interface TreeOptions {
  /** Default: `true`. */
  readonly isPatched?: boolean;
  /** Their reproductions are added to upstream's tests. */
  readonly reports?: readonly Report[];
}

type Source = Awaited<ReturnType<typeof obtainSource>>;

/** Obtains the source and the libraries once for a test file. Returns a function that builds in a new tree. */
export function useBuilder(): (
  programs: readonly string[],
  cflags: string,
  options?: TreeOptions,
) => Promise<Build> {
  let folder: string;
  let source: Source;
  let env: NodeJS.ProcessEnv;

  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), 'microcluster-engine-'));
    source = await obtainSource(folder);
    ({ env } = await findDependencies(folder));
    env = { ...env, LD_LIBRARY_PATH: env['LIBRARY_PATH'] };
  });
  afterAll(() => rm(folder, { recursive: true, force: true, maxRetries: 5 }));

  return async (programs, cflags, { isPatched = true, reports = [] } = {}) => {
    const tree = await mkdtemp(join(folder, 'tree-'));
    await (isPatched ? prepareTree : prepareRelease)(source, tree);
    await addTestFiles(tree);
    for (const report of reports) await addReproduction(tree, report);
    const jobs = `--jobs=${availableParallelism()}`;
    const makefile = join(TEST_FOLDER, 'tests.mk');
    const make = async (targets: readonly string[]) => {
      const args = ['--silent', jobs, '-f', makefile, `CFLAGS=${cflags}`, ...targets];
      await runOrThrow('make', args, { cwd: tree, env });
    };
    await make(programs);
    return { tree, env, make };
  };
}

/** Adds only what our makefile needs. */
async function prepareRelease(source: Source, tree: string): Promise<void> {
  await unpack(source, tree);
  await cp(join(TEST_FOLDER, '../c/Makefile'), join(tree, 'microcluster/Makefile'));
  await writeFile(join(tree, 'microcluster/additions.h'), '');
}

async function addTestFiles(tree: string): Promise<void> {
  for (const file of [
    'node-host.c',
    'with-flow-control.c',
    'barriers.c',
    'change-after-commit.c',
    'partial-requests.c',
  ]) {
    await copyFile(join(TEST_FOLDER, file), join(tree, file));
  }

  const automake = await readFile(join(tree, 'Makefile.am'), 'utf8');
  const lists = automake.replaceAll('\\\n', '').match(/^\w+_sources \+?=.*$/gim) ?? [];
  await writeFile(join(tree, 'upstream-sources.mk'), `${lists.join('\n')}\n`);

  // Skips the tests that use up the machine's AIO contexts, which fails the disk writes of every other node.
  const aio = join(tree, 'test/raft/lib/aio.c');
  await writeFile(aio, (await readFile(aio, 'utf8')).replace('if (used > 2)', 'if (1)'));

  // One test polls for a leadership transfer, which can end before the first poll. A stopped target keeps it pending.
  const membership = join(tree, 'test/integration/test_membership.c');
  const stopTarget =
    'f->servers[0].dqlite->raft.election_timeout = 5000; test_server_stop(&f->servers[1]);';
  await writeFile(
    membership,
    (await readFile(membership, 'utf8'))
      .replace('/* Initiate transfer of leadership.', `${stopTarget} $&`)
      .replace('free(errmsg);', '$& test_server_start(&f->servers[1], params);'),
  );

  await mkdir(join(tree, 'tmp'));
  for (const file of FILES_WITH_TMP_PATH) {
    const text = await readFile(join(tree, file), 'utf8');
    await writeFile(join(tree, file), text.replaceAll('"/tmp', `"${tree}/tmp`));
  }
}
