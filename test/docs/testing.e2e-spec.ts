/** Runs the tests that the guide to testing shows in a generated project, with the examples of two other guides. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { REPOSITORY } from '../support/programs.js';
import { blocksOf } from './document.js';
import { Sandbox } from './sandbox.js';

const PROVIDERS_SPEC = `// test/providers.spec.ts
import { Test } from '@microcluster/testing';
import { TypeOrmModule } from '@nestjs/typeorm';
import { expect, it, onTestFinished } from 'vitest';
import { AppModule } from '../src/app.module.js';
import { FirstNote } from '../src/first-note.js';
import { Note } from '../src/notes/note.entity.js';
import { NotesPage } from '../src/notes/notes.page.js';

it('inserts the first note once, and lists it on the console page', async () => {
  const builder = Test.createTestingModule(
    { imports: [AppModule, TypeOrmModule.forFeature([Note])], providers: [FirstNote, NotesPage] },
    { bootstrap: true },
  );
  const app = (await builder.compile()).createNestApplication();
  onTestFinished(() => app.close());
  await app.init();
  const { repository } = app.get(NotesPage).list();
  expect(await repository.find()).toEqual([{ id: 1, text: 'Welcome' }]);

  await app.get(FirstNote).onModuleInit();
  expect(await repository.find()).toHaveLength(1);
});
`;

/** The guide describes overrides in separate processes, and `close({ failed })`, only in prose. */
const MEMBERS = `// src/members.ts
import { ServeUnix, CoreApi } from '@microcluster/nest';
import { Controller, Get, Injectable, Module, UseGuards } from '@nestjs/common';
import type { TestingModuleBuilder } from '@nestjs/testing';
import { AppModule } from './app.module.js';

@Injectable()
class LicenseGuard {
  canActivate() {
    return false;
  }
}

@CoreApi()
@ServeUnix()
@UseGuards(LicenseGuard)
@Controller('1.0/license')
class LicenseController {
  @Get()
  get() {
    return 'valid';
  }
}

@Module({ imports: [AppModule], controllers: [LicenseController] })
export class LicensedModule {}

export function withLicense(builder: TestingModuleBuilder) {
  builder.overrideGuard(LicenseGuard).useValue({ canActivate: () => true });
}
`;

const OVERRIDE_SPEC = `// test/override.spec.ts
import { TestCluster } from '@microcluster/testing';
import { expect, it, onTestFinished } from 'vitest';

it('overrides a guard in a separate process', async () => {
  const file = new URL('../dist/members.js', import.meta.url);
  const application = { file, export: 'LicensedModule', override: 'withLicense' };
  const cluster = await TestCluster.create(application, { members: 1 });
  onTestFinished(({ task }) => cluster.close({ failed: task.result?.state === 'fail' }));

  expect(await cluster.member(1).client.request('GET', '/1.0/license')).toBe('valid');
});
`;

it('the tests in Test your application compile and pass', async () => {
  await using sandbox = await Sandbox.create();
  // The sandbox has its own Vitest configuration, and other specs run the template's tests.
  const generated = await sandbox.run(
    `node "${REPOSITORY}/libs/create/dist/main.js" notes --packages registry --no-install
    rm notes/vitest.config.ts notes/test/*
    mv notes/* .`,
  );
  expect(generated.code, generated.output).toBe(0);
  const guides = ['test-your-application', 'hooks-and-events', 'add-a-console-page'];
  const blocks = await Promise.all(guides.map((name) => blocksOf(`docs/develop/${name}.md`, 'ts')));
  for (const source of [...blocks.flat(), PROVIDERS_SPEC, MEMBERS, OVERRIDE_SPEC]) {
    await writeFile(join(sandbox.directory, /^\/\/ (\S+)/.exec(source)?.[1] ?? ''), source);
  }
  const { code, output } = await sandbox.run(
    'npx tsc && npm run build && npx vitest run --testTimeout 120000',
    { VITEST: '' },
  );
  expect(code, output).toBe(0);
  expect(output).toMatch(/Tests\s+6 passed/);
  await sandbox.idle();
}, 800_000);

it('the example of @microcluster/testing runs, also outside of a test runner', async () => {
  await using sandbox = await Sandbox.create();
  for (const source of await blocksOf('libs/testing/README.md', 'ts')) {
    await sandbox.addSource(source);
  }
  const { code, output } = await sandbox.run('npx tsc && node dist/main.js', { VITEST: '' });
  expect(code, output).toBe(0);
  expect(output).toMatch(/^n\d leads after n\d$/m);
  await sandbox.idle();
}, 400_000);
