/** Generates the typed client of the OpenAPI guide, and compiles the code that uses it. */
import { expect, it } from 'vitest';
import { blocksOf } from './document.js';
import { Sandbox } from './sandbox.js';

const GUIDE = 'docs/develop/openapi.md';

const APPLICATION = `// src/app.module.ts
import { Body, Controller, Get, Module, Post, StandardSchemaValidationPipe } from '@nestjs/common';
import { ApiOkResponse, ApiProperty } from '@nestjs/swagger';
import { CoreApi, MicroclusterModule, ServeUnix } from '@microcluster/nest';
import { z } from 'zod';

class Note {
  @ApiProperty()
  id: number;

  @ApiProperty()
  text: string;
}

const newNote = z.strictObject({ text: z.string().max(100) });

@CoreApi()
@ServeUnix()
@Controller('1.0/notes')
class NotesController {
  private readonly notes: Note[] = [];

  @Get()
  @ApiOkResponse({ type: [Note] })
  list(): Note[] {
    return this.notes;
  }

  @Post()
  @ApiOkResponse({ type: Note })
  add(
    @Body({ schema: newNote, pipes: [new StandardSchemaValidationPipe()] })
    { text }: z.infer<typeof newNote>,
  ): Note {
    const note = { id: this.notes.length + 1, text };
    this.notes.push(note);
    return note;
  }
}

@Module({
  imports: [MicroclusterModule.forRoot({ version: '1.0.0' })],
  controllers: [NotesController],
})
export class AppModule {}
`;

const CLIENT = `// src/client.ts
import type { components, paths } from './api.js';

type Success<
  Path extends keyof paths,
  Method extends keyof paths[Path],
> = paths[Path][Method] extends {
  responses: { 200: { content: { 'application/json': { metadata: infer Metadata } } } };
}
  ? Metadata
  : never;

type Notes = Success<'/1.0/notes', 'get'>;
type Members = Success<'/core/1.0/cluster', 'get'>;

export function texts(notes: Notes): string[] {
  return notes.map((note) => note.text);
}

export function voters(members: Members): string[] {
  return (members ?? []).filter(({ role }) => role === 'voter').map(({ name }) => name);
}

export function reason(failure: components['schemas']['Error']): string {
  return \`\${failure.error_code}: \${failure.error}\`;
}

// @ts-expect-error a note has no author
export const author = (notes: Notes) => notes[0]?.author;
`;

it('the application in Describe your API serves a document, from which a typed client is made', async () => {
  await using sandbox = await Sandbox.create();
  for (const source of [APPLICATION, ...(await blocksOf(GUIDE, 'ts'))]) {
    await sandbox.addSource(source);
  }
  const [, commands = ''] = await blocksOf(GUIDE, 'sh');
  const script = `npx tsc
    mkdir -m 700 /var/tmp/notes
    STATE_DIR=/var/tmp/notes node dist/main.js & daemon=$!
    npx microctl --state-dir /var/tmp/notes waitready
    ${commands}
    kill $daemon && wait $daemon`;
  const made = await sandbox.run(script.replaceAll(/(?:\/var)?\/tmp\//g, `${sandbox.directory}/`));
  expect(made.code, made.output).toBe(0);
  await sandbox.addSource(CLIENT);
  expect(await sandbox.run('npx tsc')).toEqual({ code: 0, output: '' });
  await sandbox.idle();
});
