/** Follows the later sections of the migration guide in a generated project, with real members and data. */
import { expect, it } from 'vitest';
import type { Daemon } from '../support/daemon.js';
import { blocksBelow } from './document.js';
import { LIST, ReleaseProject, request, restartWith, underLoad } from './release-project.js';
import { Sandbox } from './sandbox.js';

const GUIDE = 'docs/develop/add-a-migration.md';
const ENTITY = 'src/notes/note.entity.ts';
const GENERATE = 'microcluster migration generate';
const CHECK = 'microcluster migration check';
const TIMEOUT_MS = 600_000;

async function blocksUnder(heading: string): Promise<string[]> {
  return (await blocksBelow(GUIDE, heading)).map(({ text }) => text.trim());
}

function addProperty(project: ReleaseProject, property: string): Promise<void> {
  return project.edit(ENTITY, 'text: string;', `text: string; ${property}`);
}

function dryRun(
  project: ReleaseProject,
  member: Daemon,
  release: number,
  status?: number,
): Promise<string> {
  const variables = `RELEASE=${release} MICROCLUSTER_TRY_UPDATES=1 STATE_DIR=${member.stateDir}`;
  return project.run(`${variables} node ${project.program}`, status);
}

/** The guide's migrations have other numbers. */
function withoutNumbers(text = ''): string {
  return text.replaceAll(/\d+/g, '');
}

it(
  'rolls a new @ManyToOne out and back over three members without a failed request',
  async () => {
    await using sandbox = await Sandbox.create();
    const project = await ReleaseProject.create(sandbox);
    await project.edit(ENTITY, '{ Column,', '{ ManyToOne, Column,');
    await project.edit(
      ENTITY,
      '@Entity(',
      "@Entity('users') export class User { @PrimaryGeneratedColumn() id: number; }\n@Entity(",
    );
    await project.edit('src/app.module.ts', '{ Note }', '{ Note, User }');
    await project.edit('src/app.module.ts', 'entities: [Note]', 'entities: [Note, User]');
    await project.run(`${GENERATE} users`);
    await project.release(0);
    await addProperty(project, '@ManyToOne(() => User) owner: User;');
    const [command = '', warning] = await blocksUnder('### Accept a constraint');
    expect(await project.run(`${command}\n${CHECK}`)).toContain(warning);
    await project.release(1);
    await using cluster = await project.formCluster(3);
    let written = 0;
    const writeThrough = async (members: readonly Daemon[]) => {
      for (const member of members) await request(member, '', `note ${(written += 1)}`);
    };

    for (const [number, release] of [
      [1, 1],
      [2, 1],
      [1, 0],
      [3, 1],
      [1, 1],
    ] as const) {
      const member = cluster.member(number);
      const others = cluster.members.filter((it) => it !== member);
      await underLoad(
        () => writeThrough(others),
        () => restartWith(member, release),
      );
      await writeThrough(cluster.members);
    }

    expect(await request(cluster.member(2), '')).toHaveLength(written);
    await expect(cluster.member(1).control('sql', 'UPDATE notes SET ownerId = 9')).rejects.toThrow(
      'FOREIGN KEY',
    );
  },
  TIMEOUT_MS,
);

it(
  'keeps the data of a withdrawn contract',
  async () => {
    await using sandbox = await Sandbox.create();
    const project = await ReleaseProject.create(sandbox);
    const due = "@Column('text', { nullable: true }) due: string | null;";
    await addProperty(project, due);
    await project.run(`${GENERATE} add-due && cp ${LIST} released-list`);
    await project.release(0);
    await project.edit(ENTITY, due, '');
    await project.run(`${GENERATE} drop-due`);
    await project.release(1);
    await using cluster = await project.formCluster(3);
    const first = cluster.member(1);
    await first.control('sql', "INSERT INTO notes (text, due) VALUES ('a', 'today'), ('b', NULL)");
    expect(await dryRun(project, first, 1)).toContain('- 1 value of the column "notes"."due"');
    await restartWith(first, 1);
    await restartWith(first, 0);

    await addProperty(project, `${due} @Column('int', { default: 0 }) stars: number;`);
    const [report] = await blocksUnder('## Undo a drop');
    for (const command of [CHECK, `${GENERATE} keep-due`]) {
      expect(withoutNumbers(await project.run(command, 1))).toContain(withoutNumbers(report));
    }
    await project.run(`cp released-list ${LIST} && ${GENERATE} add-stars && ${CHECK}`);
    await project.release(2);
    for (const member of cluster.members) await restartWith(member, 2);

    expect(await request(first, '')).toMatchObject([{ due: 'today', stars: 0 }, { due: null }]);
  },
  TIMEOUT_MS,
);

it(
  'rejects a value of a changed type until the migration converts it, and a rebuild after a merge',
  async () => {
    await using sandbox = await Sandbox.create();
    const project = await ReleaseProject.create(sandbox);
    await addProperty(project, "@Column('text', { nullable: true }) done: string;");
    await project.run(`${GENERATE} add-done`);
    await project.release(0);
    await project.edit(
      ENTITY,
      "'text', { nullable: true }) done: string",
      '{ nullable: true }) done: boolean',
    );
    const [file = ''] = /src\S+boolean.ts/.exec(await project.run(`${GENERATE} boolean`)) ?? [];
    await project.release(1);
    const [call = '', conversion] = await blocksUnder('## Change a type');
    await project.edit(file, call, `${conversion}\n${call}`);
    await project.release(2);
    await using cluster = await project.formCluster(1);
    const member = cluster.member(1);
    await member.control('sql', "INSERT INTO notes (text, done) VALUES ('a', '1'), ('b', 'false')");

    expect(await dryRun(project, member, 1, 1)).toMatch(
      /"notes"."done" changes .* row with id = 2/,
    );
    await restartWith(member, 2);
    expect(await request(member, '')).toMatchObject([{ done: true }, { done: false }]);

    const theirs =
      "(db: SqlExecutor) => db.execute('ALTER TABLE notes ADD owner text').then(() => undefined)";
    await project.edit(LIST, /Boolean\d+(?=,?\s*])/, `${theirs}, $&`);
    await project.edit(LIST, /^/, "import type { SqlExecutor } from '@microcluster/nest';\n");
    const [error = ''] = await blocksUnder('## Merge branches');
    expect(await project.run(CHECK, 1)).toContain(error.slice(error.indexOf('fails:')));
  },
  TIMEOUT_MS,
);
