/** Follows the guide in a generated project, and rolls its releases out and back on three members under load. */
import { expect, it } from 'vitest';
import type { Daemon } from '../support/daemon.js';
import { eventually } from '../support/eventually.js';
import { blocksBelow, commandsOf } from './document.js';
import {
  LIST,
  ReleaseProject,
  request,
  restartWith,
  TIMEOUT_MS,
  underLoad,
} from './release-project.js';
import { Sandbox } from './sandbox.js';

const GUIDE = 'docs/develop/add-a-migration.md';
const ENTITY = 'src/notes/note.entity.ts';

/** The template has no route that updates a note or reads a single one. */
const ROUTES = `
  @Get(':id')
  findOne(@Param('id') id: string) {
    return this.notes.findOneBy({ id: Number(id) });
  }

  @Post(':id')
  update(@Param('id') id: string, @Body() { text }: NewNote) {
    return this.notes.save({ id: Number(id), text });
  }
}
import { Param } from '@nestjs/common';
`;

/** Builds the template as release 0, and the guide's two releases. */
async function buildReleases(sandbox: Sandbox): Promise<ReleaseProject> {
  const project = await ReleaseProject.create(sandbox);
  await project.edit('src/notes/notes.controller.ts', /}\s*$/, ROUTES);
  await project.release(0);
  const [bothColumns, syncBody] = await blocksBelow(GUIDE, '### First release');
  const [newColumn] = await blocksBelow(GUIDE, '### Second release');
  await project.edit(ENTITY, /@Column\('text'\)\s+text: string;/, bothColumns.text);
  await project.run(`microcluster migration generate add-body\n${commandsOf(syncBody)}`);
  await project.edit(LIST, /^/, "import { syncBody } from './sync-body.js';\n");
  await project.edit(LIST, /,?\s*];/, ', expand(syncBody)];');
  await project.run('microcluster migration check && cp -r dist release-1');
  await project.edit(ENTITY, bothColumns.text, newColumn.text);
  await project.run('microcluster migration generate drop-text');
  await project.run('microcluster migration check && cp -r dist release-2');
  return project;
}

async function expectNote(member: Daemon, id: number, text: string): Promise<void> {
  expect(await request(member, `/${id}`)).toEqual({ id, text });
}

/** Inserts and updates notes through every member, and reads each write through every member. */
class Client {
  readonly notes = new Map<number, string>();
  private writes = 0;

  async round(members: readonly Daemon[]): Promise<void> {
    for (const member of members) {
      await this.write(member, '', members);
      // The first note is older than the new column.
      await this.write(member, '/1', members);
    }
  }

  during(members: readonly Daemon[], work: () => Promise<unknown>): Promise<void> {
    return underLoad(() => this.round(members), work);
  }

  private async write(member: Daemon, path: string, readers: readonly Daemon[]): Promise<void> {
    this.writes += 1;
    const text = `write ${this.writes}`;
    const { id } = await request(member, path, text);
    this.notes.set(id, text);
    for (const reader of readers) await expectNote(reader, id, text);
  }
}

it('renames a column over two releases without a failed request, a lost write or a stale read', async () => {
  await using sandbox = await Sandbox.create();
  await using cluster = await (await buildReleases(sandbox)).formCluster(3);
  const { members } = cluster;
  const client = new Client();
  const expectAllNotes = async (member: Daemon) => {
    await client.round(members);
    expect(await request(member, '')).toEqual(
      [...client.notes].map(([id, text]) => ({ id, text })),
    );
  };
  const restart = async (number: number, release: number) => {
    const member = cluster.member(number);
    await client.during(
      members.filter((it) => it !== member),
      () => restartWith(member, release),
    );
    await expectAllNotes(member);
  };

  for (const release of [1, 2]) {
    await restart(1, release);
    await restart(2, release);
    await restart(1, release - 1);
    await restart(3, release);
    await restart(1, release);
  }

  await client.during(members, () =>
    eventually('the contract migration', TIMEOUT_MS, async () => {
      const query = "SELECT sql FROM sqlite_master WHERE tbl_name = 'notes'";
      const schema = await cluster.member(1).control('sql', query);
      expect(schema).toContain('"body" text NOT NULL');
      expect(schema).not.toMatch(/"text"|TRIGGER/);
    }),
  );
  await expectAllNotes(cluster.member(1));
}, 800_000);
