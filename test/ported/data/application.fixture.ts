/** A plain TypeScript project with the given entities, its cluster, and the `microcluster data` command. */
import { execFile, type ChildProcess } from 'node:child_process';
import { copyFile, mkdir, readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Microcluster } from '@microcluster/nest/client';
import { DataSource } from 'typeorm';
import { Sandbox } from '../../docs/sandbox.js';
import { DaemonCluster } from '../../support/cluster.js';
import { REPOSITORY } from '../../support/programs.js';

const TOOL = join(REPOSITORY, 'libs/tools/dist/main.js');
/** Has daylight saving time, and an offset that is not a whole hour. */
const TZ = 'America/St_Johns';

const MAIN = `// src/main.ts
import { Controller, Get, Module } from '@nestjs/common';
import { CoreApi, MicroclusterModule, runDaemon, ServeUnix } from '@microcluster/nest';
import { DataSource } from 'typeorm';
import { options } from './entities.js';
import { migrations } from './migrations/index.js';
import { readEntities } from './read-entities.js';

@Controller('entities')
@CoreApi()
@ServeUnix()
class EntitiesController {
  constructor(private readonly dataSource: DataSource) {}

  @Get()
  async read() {
    return { json: await readEntities(this.dataSource) };
  }
}

const { entities, ...rest } = options;
const typeorm = { ...rest, ...JSON.parse(process.env.TYPEORM!) };

@Module({
  imports: [MicroclusterModule.forRoot({ version: '1', entities, migrations, typeorm })],
  controllers: [EntitiesController],
})
class AppModule {}

await runDaemon(AppModule, { flags: { name: 'shop' } });
`;

const READ_ENTITIES = `// src/read-entities.ts
import type { DataSource } from 'typeorm';

export async function readEntities({ entityMetadatas, manager }: DataSource) {
  const found: Record<string, unknown> = {};
  for (const { name, target } of entityMetadatas.filter((it) => !it.isJunction)) {
    found[name] = await manager.find(target, { withDeleted: true, order: { id: 'ASC' } });
  }
  return JSON.stringify(found);
}
`;

const ORIGINAL = `// src/original.ts
import { writeFileSync } from 'node:fs';
import { DataSource } from 'typeorm';
import { options } from './entities.js';
import { readEntities } from './read-entities.js';

const source = await new DataSource({ ...options, ...JSON.parse(process.env.SERVER!) }).initialize();
writeFileSync('entities.json', await readEntities(source));
await source.destroy();
`;

interface Settings {
  /** A file in this folder that exports `options`. */
  readonly entities: string;
  readonly portedFrom?: 'postgres' | 'mysql';
  readonly members?: number;
  readonly engine?: 'sqlite';
}

interface Result {
  readonly code: number | null;
  readonly output: string;
}

export class Application implements AsyncDisposable {
  cluster!: DaemonCluster;

  private constructor(
    readonly sandbox: Sandbox,
    private readonly env: Record<string, string>,
  ) {}

  static async start({
    entities,
    portedFrom,
    members = 1,
    engine,
  }: Settings): Promise<Application> {
    const sandbox = await Sandbox.create();
    const env = {
      TZ,
      TYPEORM: JSON.stringify({ portedFrom }),
      MICROCLUSTER_ENGINE: engine ?? 'dqlite',
    };
    const application = new Application(sandbox, env);
    try {
      const list = '// src/migrations/index.ts\nexport const migrations = [];\n';
      for (const text of [MAIN, READ_ENTITIES, ORIGINAL, list]) await sandbox.addSource(text);
      await copyFile(join(import.meta.dirname, entities), application.path('src/entities.ts'));
      await mkdir(application.path('tmp'));
      await application.shell(
        `npx tsc --noCheck; node "${TOOL}" migration generate first; npx tsc --noCheck`,
      );
      application.cluster = await DaemonCluster.form(members, {
        program: application.path('dist/main.js'),
        env,
      });
      return application;
    } catch (error) {
      await sandbox[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** Runs `microcluster data` with the first member in `STATE_DIR`. */
  data(
    args: string[],
    variables: NodeJS.ProcessEnv = {},
  ): Promise<Result> & { child: ChildProcess } {
    const own = { STATE_DIR: this.cluster.member(1).stateDir, TMPDIR: this.path('tmp') };
    const options = {
      cwd: this.path('.'),
      env: { ...process.env, ...this.env, ...own, ...variables },
      timeout: 150_000,
    };
    let child!: ChildProcess;
    const result = new Promise<Result>((resolve) => {
      child = execFile(
        process.execPath,
        [TOOL, 'data', ...args, '--no-build'],
        options,
        (_, out, err) => resolve({ code: child.exitCode, output: out + err }),
      );
    });
    return Object.assign(result, { child });
  }

  /** @returns the output of a command that must succeed */
  async copy(...args: string[]): Promise<string> {
    const { code, output } = await this.data(args);
    if (code !== 0) throw new Error(output);
    return output;
  }

  /** What TypeORM reads from the server. With `synchronize`, it creates the tables first. */
  async onServer(url: string, { synchronize = false } = {}): Promise<unknown> {
    const SERVER = JSON.stringify({ type: typeOf(url), url, synchronize });
    await this.shell('node dist/original.js', { SERVER });
    return JSON.parse(await readFile(this.path('entities.json'), 'utf8'));
  }

  /** What TypeORM reads on a member. */
  async onMember(number = 1): Promise<unknown> {
    const { metadata, error } = await this.cluster.member(number).request('GET', '/entities');
    if (error) throw new Error(error);
    return JSON.parse((metadata as { json: string }).json);
  }

  /** @returns the rows of the last statement */
  async sql(statements: string): Promise<unknown> {
    const { Results } = await new Microcluster(this.cluster.member(1).stateDir).sql(statements);
    return Results?.at(-1)?.rows;
  }

  async temporaryFiles(): Promise<string[]> {
    return (await readdir(this.path('tmp'))).filter((name) => name !== 'node-compile-cache');
  }

  path(name: string): string {
    return join(this.sandbox.directory, name);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.cluster.close();
    await this.sandbox[Symbol.asyncDispose]();
  }

  private async shell(script: string, env: Record<string, string> = {}): Promise<void> {
    const { code, output } = await this.sandbox.run(script, { ...this.env, ...env });
    if (code !== 0) throw new Error(output);
  }
}

function typeOf(url: string): 'postgres' | 'mysql' | 'mariadb' {
  return (['mysql', 'mariadb'] as const).find((type) => url.startsWith(type)) ?? 'postgres';
}

export async function query(url: string, sql: string): Promise<Record<string, unknown>[]> {
  const source = await new DataSource({
    type: typeOf(url),
    url,
    multipleStatements: true,
  }).initialize();
  return source.query(sql).finally(() => source.destroy());
}

/** Every row in PostgreSQL's own text form, and the sequences, columns, constraints, indexes and triggers. */
export async function dump(url: string): Promise<Record<string, unknown[]>> {
  const isOwn = (schema: string): string => `${schema}::text !~ '^(pg_|information_schema)'`;
  const tables = await query(
    url,
    `SELECT format('%I.%I', table_schema, table_name) AS path FROM information_schema.tables
      WHERE ${isOwn('table_schema')} AND table_name <> 'typeorm_metadata'`,
  );
  const parts = {
    ...Object.fromEntries(tables.map(({ path }) => [path, `TABLE ${path}`])),
    sequences: 'SELECT sequencename, last_value FROM pg_sequences',
    columns: `SELECT table_name, column_name, udt_name, is_nullable, character_maximum_length, numeric_scale,
      datetime_precision, identity_generation, generation_expression,
      replace(column_default, 'uuid_generate_v4', 'gen_random_uuid')
      FROM information_schema.columns WHERE ${isOwn('table_schema')}`,
    constraints: `SELECT conname, pg_get_constraintdef(oid) FROM pg_constraint WHERE ${isOwn('connamespace::regnamespace')}`,
    indexes: `SELECT indexdef FROM pg_indexes WHERE ${isOwn('schemaname')}`,
    triggers: 'SELECT tgname, tgenabled FROM pg_trigger WHERE NOT tgisinternal',
  };
  const cells = Object.values(parts).map(
    (sql, at) => `ARRAY(SELECT r::text FROM (${sql}) r ORDER BY 1) AS c${at}`,
  );
  const [row = {}] = await query(url, `SELECT ${cells.join(', ')}`);
  return Object.fromEntries(
    Object.keys(parts).map((name, at) => [name, row[`c${at}`] as unknown[]]),
  );
}
