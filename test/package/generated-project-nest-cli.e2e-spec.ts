/** Extends a generated project with the real Nest CLI. Each test continues where the previous one ended. */
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { REPOSITORY } from '../support/programs.js';
import { GeneratedProject } from './generated-project.js';

const ENTITY = `import { Column, Entity, PrimaryGeneratedColumn } from 'typeorm';

@Entity('tasks')
export class Task {
  @PrimaryGeneratedColumn() id: number;
  @Column() title: string;
}
`;

const ROUTES_SPEC = `import { TestCluster } from '@microcluster/testing';
import { getRepositoryToken } from '@nestjs/typeorm';
import type { Repository } from 'typeorm';
import { AppModule } from '../src/app.module.js';
import { Task } from '../src/tasks/entities/task.entity.js';

it('serves the new routes, and has the new table', async () => {
  await TestCluster.use(AppModule, { members: 1 }, async (cluster) => {
    const member = cluster.member(1);
    const update = { method: 'PATCH', url: '/tasks/1', payload: {} } as const;
    expect((await member.inject({ listener: 'web', ...update })).body).toContain('updates a #1');
    const tasks = member.get<Repository<Task>>(getRepositoryToken(Task));
    expect(await tasks.save({ title: 'first' })).toEqual({ id: 1, title: 'first' });
  });
});
`;

let project: GeneratedProject;

beforeAll(async () => {
  project = await GeneratedProject.installed();
  // The generator runs `npm install`, which would write to a hard link that other tests share.
  const { code, output } = await project.run(
    `rm node_modules/.package-lock.json
    "$NEST" generate resource tasks --type rest --crud
    for kind in module controller service; do "$NEST" generate $kind shop; done`,
    { NEST: join(REPOSITORY, 'node_modules/.bin/nest'), npm_config_prefer_offline: 'true' },
  );
  if (code !== 0) throw new Error(`Cannot run the generators:\n${output}`);
}, 400_000);

afterAll(() => project[Symbol.asyncDispose]());

it('fails both migration commands for an entity that only forFeature() registers', async () => {
  await project.write('src/tasks/entities/task.entity.ts', ENTITY);
  await project.edit(
    'src/tasks/tasks.module.ts',
    '@Module({',
    `import { TypeOrmModule } from '@nestjs/typeorm';
    import { Task } from './entities/task.entity.js';
    @Module({ imports: [TypeOrmModule.forFeature([Task])],`,
  );

  for (const command of ['check', 'generate -- add-tasks']) {
    const { code, output } = await project.run(`npm run migration:${command}`);

    expect(code, output).toBe(1);
    expect(output).toMatch(/entity Task .* Add it to the "entities" option/);
  }
});

it('builds, checks the types and passes the generated specs after the migration', async () => {
  await project.edit('src/app.module.ts', 'entities: [Note]', 'entities: [Note, Task]');
  await project.edit(
    'src/app.module.ts',
    'const daemonArgs',
    "import { Task } from './tasks/entities/task.entity.js';\nconst daemonArgs",
  );
  await project.write('test/tasks.spec.ts', ROUTES_SPEC);

  const { code, output } = await project.run(
    `npm run migration:generate -- add-tasks
    npm run migration:check
    test -z "$(find dist -name '*.spec.js')"
    npx tsc
    npm test -- --maxWorkers 1 src/ test/tasks.spec.ts`,
    { VITEST: '' },
  );

  expect(code, output).toBe(0);
  expect(output).toMatch(/Tests\s+5 passed/);
}, 400_000);
