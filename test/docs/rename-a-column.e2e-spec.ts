/** Follows the guide in a generated project, and rolls its releases out and back on three members under load. */
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { freeAddresses } from '../support/addresses.js';
import { TestCluster } from '../support/cluster.js';
import type { Daemon } from '../support/daemon.js';
import { eventually } from '../support/eventually.js';
import { REPOSITORY } from '../support/programs.js';
import { form } from '../upgrades/releases.js';
import { blocksBelow, commandsOf } from './document.js';
import { Sandbox } from './sandbox.js';

const GUIDE = 'docs/how-to/rename-a-column.md';
const LIST = 'src/migrations/index.ts';
const TIMEOUT_MS = 120_000;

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

/** Builds the template and the guide's two releases. @returns a program that runs the release in `RELEASE`, 0 to 2 */
async function buildReleases(sandbox: Sandbox): Promise<string> {
  const run = async (script: string) => {
    const { code, output } = await sandbox.run(script.replace('npx microcluster', 'microcluster'));
    expect(code, output).toBe(0);
  };
  const edit = async (path: string, pattern: RegExp, text: string) => {
    const file = join(sandbox.directory, path);
    await writeFile(file, (await readFile(file, 'utf8')).replace(pattern, text));
  };
  const tool = `#!/bin/sh\nexec node "${REPOSITORY}/libs/tools/dist/main.js" "$@"\n`;
  await writeFile(join(sandbox.directory, 'bin/microcluster'), tool, { mode: 0o755 });
  await run(`node "${REPOSITORY}/libs/create/dist/main.js" notes --packages registry --no-install
    mv notes/* .`);
  await edit('src/notes/notes.controller.ts', /}\s*$/, ROUTES);
  await run('npm run build && cp -r dist release-0');
  for (const [at, heading] of ['## First release', '## Second release'].entries()) {
    for (const block of await blocksBelow(GUIDE, heading)) {
      await run(commandsOf(block));
      // The guide describes this edit in prose.
      if (block.text.includes('function syncBody')) {
        await edit(LIST, /^/, "import { syncBody } from './sync-body.js';\n");
        await edit(LIST, /,?\s*];/, ', expand(syncBody)];');
      }
    }
    await run(`cp -r dist release-${at + 1}`);
  }
  const program = join(sandbox.directory, 'main.js');
  await writeFile(program, 'await import(`./release-${process.env.RELEASE}/main.js`);');
  return program;
}

async function request(member: Daemon, path: string, text?: string) {
  const response = await fetch(`http://${member.nextEnvironment['HTTP_ADDRESS']}/notes${path}`, {
    signal: AbortSignal.timeout(TIMEOUT_MS),
    headers: { 'content-type': 'application/json', connection: 'close' },
    ...(text !== undefined && { method: 'POST', body: JSON.stringify({ text }) }),
  });
  if (!response.ok) throw new Error(`${await response.text()}\n${await member.log()}`);
  return response.json();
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

  async during(members: readonly Daemon[], work: () => Promise<unknown>): Promise<void> {
    const done = new AbortController();
    const load = async () => {
      while (!done.signal.aborted) await this.round(members);
    };
    await Promise.all([load(), work().finally(() => done.abort())]);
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
  await using cluster = await TestCluster.prepare(3, { program: await buildReleases(sandbox) });
  const { members } = cluster;
  for (const [at, address] of (await freeAddresses(3)).entries()) {
    Object.assign(cluster.member(at + 1).nextEnvironment, { RELEASE: '0', HTTP_ADDRESS: address });
  }
  await form(members);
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
      async () => {
        await member.stop();
        member.nextEnvironment['RELEASE'] = String(release);
        await member.start();
      },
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
