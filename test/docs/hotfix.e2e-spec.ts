/** Follows the guide in a clone of a generated project, and upgrades a cluster through a hotfix and the next release. */
import { expect, it } from 'vitest';
import { blocksBelow, commandsOf } from './document.js';
import { LIST, ReleaseProject, request, restartWith } from './release-project.js';
import { Sandbox } from './sandbox.js';

const GUIDE = 'docs/develop/add-a-migration.md';
const GIT = 'git -c user.name=Test -c user.email=test@example.com -c commit.gpgsign=false';
const COMMIT = `git add src && ${GIT} commit --quiet --message`;

/** The appended `!` shows how often the migration has run. */
const FIX = `// src/migrations/trim-text.ts
import { namedMigration } from '@microcluster/nest';

export const trimText = namedMigration('trim-text', async (db) => {
  await db.execute("UPDATE notes SET text = trim(text) || '!'");
});
`;
const IMPORT_FIX = "import { trimText } from './trim-text.js';";
const IMPORT_FEATURE =
  "import { expand } from '@microcluster/nest';\nimport { indexLength } from './index-length.js';";
const RELEASE = { hotfix: 1, next: 2, wrongOrder: 3 };

async function buildReleases(sandbox: Sandbox): Promise<ReleaseProject> {
  const project = await ReleaseProject.create(sandbox);
  const setList = (imports: string, list: string) =>
    project.edit(LIST, /export const migrations.*/, `${imports}\n${list}`);
  const [{ text: lists }] = await blocksBelow(GUIDE, '## Release a hotfix');
  // Each generated project has its own timestamp.
  const first = await project.run(`grep -o -m 1 'CreateNotes[0-9]*' ${LIST}`);
  const [hotfix, next] = lists.replaceAll(/CreateNotes\d+/g, first.trim()).split('\n');
  const [feature] = await blocksBelow(GUIDE, '## Write a migration');

  await project.run(
    `mkdir origin && mv src origin && cd origin && git init --quiet --initial-branch main && ${COMMIT} 1.0.0
    cd .. && git clone --quiet origin clone && mv clone/.git clone/src . && git branch release-1.0`,
  );
  await project.release(0);

  await setList(IMPORT_FEATURE, next.replace('trimText, ', ''));
  await project.run(`${commandsOf(feature)}${COMMIT} feature && git switch release-1.0`);
  await setList(IMPORT_FIX, hotfix);
  await project.run(`${commandsOf({ language: 'ts', text: FIX })}${COMMIT} fix`);
  await project.release(RELEASE.hotfix);

  expect(await project.run(`git switch main && ${GIT} merge release-1.0`, 1)).toContain('CONFLICT');
  await project.run(`git checkout --ours ${LIST}`);
  await setList(IMPORT_FIX, next);
  await project.run(`${COMMIT} merge && microcluster migration check`);
  await project.release(RELEASE.next);

  await project.edit(LIST, 'trimText, expand(indexLength)', 'expand(indexLength), trimText');
  await project.release(RELEASE.wrongOrder);
  return project;
}

it('applies a hotfix once, and rejects the release that has it in another position', async () => {
  await using sandbox = await Sandbox.create();
  await using cluster = await (await buildReleases(sandbox)).formCluster(3);
  const { members } = cluster;
  const first = cluster.member(1);
  await first.control('sql', "INSERT INTO notes (text) VALUES (' milk ')");

  // The fix is unmarked, so each member waits for the others.
  await Promise.all(members.map((member) => restartWith(member, RELEASE.hotfix)));
  await expect(restartWith(first, RELEASE.wrongOrder)).rejects.toThrow(
    'the database has trim-text as migration 2',
  );
  await restartWith(first, RELEASE.hotfix);
  for (const member of members) await restartWith(member, RELEASE.next);

  for (const member of members)
    expect(await request(member, '')).toEqual([{ id: 1, text: 'milk!' }]);
  expect(await first.control('sql', 'SELECT name FROM sqlite_master')).toContain('notes_by_length');
}, 600_000);
