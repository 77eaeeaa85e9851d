/** Tests the packages as users get them: packed and installed outside this repository, as the tutorial describes. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { REPOSITORY } from '../support/programs.js';
import { InstalledProject } from './installed-project.js';
import { ENGINE_WORKS, PACKAGES_WORK, USE_ENGINE, USE_PACKAGES } from './use-packages.js';

const TIMEOUT_MS = 900_000;
/** Any call of these programs means that a package was compiled. */
const COMPILERS = ['cc', 'c++', 'gcc', 'g++', 'clang', 'clang++', 'make', 'cmake', 'node-gyp'];

const ENGINE_PACKAGE = `@microcluster/engine-${process.platform}-${process.arch}`;
const FOLDERS = {
  '@microcluster/cli': 'libs/cli',
  '@microcluster/dqlite': 'libs/dqlite',
  '@microcluster/nest': 'libs/microcluster',
  '@microcluster/testing': 'libs/testing',
};

let project: InstalledProject;

beforeAll(async () => {
  project = await InstalledProject.fromTutorial('installed');
  if (project.printed.code !== 0) throw new Error(project.printed.output);
}, TIMEOUT_MS);

afterAll(async () => {
  await project[Symbol.asyncDispose]();
});

describe('a tarball', () => {
  it.each(Object.entries(FOLDERS))(
    'of %s holds its license, its README and its compiled sources',
    (name, folder) => {
      const files = project.filesOf(name);

      expect(files).toEqual(
        expect.arrayContaining(['LICENSE', 'README.md', 'package.json', 'dist/index.js']),
      );
      const compiled = files.filter((file) => file.startsWith('dist/'));
      expect(files.filter((file) => !file.startsWith('dist/'))).toHaveLength(3);
      // A file without a source is left over from an older build. `npm run clean` removes it.
      const sourceOf = (file: string): string =>
        file.replace(/^dist/, 'src').replace(/\.(d\.ts|js|js\.map)$/, '.ts');
      const withoutSource = compiled.filter(
        (file) => !existsSync(join(REPOSITORY, folder, sourceOf(file))),
      );
      expect(withoutSource).toEqual([]);
      expect(compiled.filter((file) => /\.(spec|fixture)\./.test(file))).toEqual([]);
    },
  );

  it('of the engine holds the libraries, their licenses and the source of libdqlite', () => {
    expect(project.filesOf(ENGINE_PACKAGE).toSorted()).toEqual([
      'LICENSE',
      'README.md',
      'lib/libdqlite.so.0',
      'lib/liblz4.so.1',
      'lib/libsqlite3.so.0',
      'lib/libuv.so.1',
      'licenses/liblz4.txt',
      'licenses/libsqlite3.txt',
      'licenses/libuv.txt',
      'package.json',
      expect.stringMatching(/^source\/dqlite-1\.18\.\d+\.tar\.gz$/),
    ]);
  });
});

it('packing removes earlier packages of any version and platform, and no other file', async () => {
  const { code, output } = await project.inNewFolder(`
    touch microcluster-{nest,engine-linux-x64,engine-linux-arm64}-0.0.1.tgz microcluster-notes-1.0.0.tgz
    npm run --prefix '${REPOSITORY}' pack -- "$PWD" --no-engine > /dev/null
    ls`);

  expect(code, output).toBe(0);
  expect(output.trimEnd().split('\n')).toEqual([
    'microcluster-cli-0.1.0.tgz',
    'microcluster-dqlite-0.1.0.tgz',
    'microcluster-nest-0.1.0.tgz',
    'microcluster-notes-1.0.0.tgz',
    'microcluster-testing-0.1.0.tgz',
  ]);
});

describe('another project', () => {
  const limit = { timeout: TIMEOUT_MS };

  it(
    'installs the packages offline for production from its lockfile, without compiling',
    limit,
    async () => {
      const script = `
      npm init --yes
      npm install --package-lock-only --offline ${project.packages}/*.tgz
      npm install --package-lock-only --save-dev sqlite3
      npm ci --offline --omit=dev
      ${USE_ENGINE}
      ${USE_PACKAGES}`;
      const { code, output, used } = await project.inNewFolder(script, COMPILERS);

      expect(code, output).toBe(0);
      expect(output.endsWith(ENGINE_WORKS + PACKAGES_WORK), output).toBe(true);
      expect(used).toBe('');
    },
  );

  it('installs the packages with pnpm, which allows only declared imports', limit, async () => {
    const { code, output } = await project.inNewFolder(`
      echo '{"private":true}' > package.json
      npx --yes pnpm@10 add --config.hoist=false ${project.packages}/*.tgz @nestjs/terminus @nestjs/swagger
      ${USE_ENGINE}
      ${USE_PACKAGES}
      node --input-type=module --eval "
        import { MicroclusterHealthIndicator } from '@microcluster/nest/terminus';
        import { serveOpenApi } from '@microcluster/nest/openapi';
        console.log(typeof MicroclusterHealthIndicator, typeof serveOpenApi);
      "`);

    expect(code, output).toBe(0);
    expect(output.endsWith(`${ENGINE_WORKS}${PACKAGES_WORK}function function\n`), output).toBe(
      true,
    );
  });
});

describe("in the tutorial's project", () => {
  it('every entry point loads with only the declared dependencies', () => {
    const output = project.run(`
      import { DqliteApp, DqliteError, isDqliteError, findLibrary } from '@microcluster/dqlite';
      import { timeLimit } from '@microcluster/dqlite/time-limit';
      import { MicroclusterModule, CoreApi, MicroclusterAdapter } from '@microcluster/nest';
      import { MicroclusterClient } from '@microcluster/nest/client';
      import { existsSync } from 'node:fs';
      import { createRequire } from 'node:module';
      import { fileURLToPath } from 'node:url';

      const error = new DqliteError('CLOSED', { what: 'It' });
      const child = createRequire(import.meta.url).resolve('@microcluster/dqlite/database-process');
      console.log(JSON.stringify({
        kinds: [DqliteApp, findLibrary, timeLimit, MicroclusterModule, CoreApi, MicroclusterAdapter,
          MicroclusterClient].map((value) => typeof value),
        error: [error.message, isDqliteError(error, 'CLOSED')],
        child: existsSync(child),
        from: fileURLToPath(import.meta.resolve('@microcluster/nest')),
      }));
    `);

    expect(JSON.parse(output)).toEqual({
      kinds: Array.from({ length: 7 }, () => 'function'),
      error: ['It is closed', true],
      child: true,
      from: join(project.path, 'node_modules/@microcluster/nest/dist/index.js'),
    });
  });

  it('the client needs neither Nest nor a database', () => {
    const output = project.run(`
      import { renameSync } from 'node:fs';
      for (const name of ['@nestjs', 'fastify', 'koffi', 'reflect-metadata', 'rxjs', 'typeorm']) {
        renameSync('node_modules/' + name, 'node_modules/.without-' + name.replace('@', ''));
      }
      try {
        const { MicroclusterClient } = await import('@microcluster/nest/client');
        const client = new MicroclusterClient({ socketPath: '/nonexistent/control.socket' });
        console.log(await client.serverInfo().then(() => 'responded', (error) => error.message));
        await client.close();
        console.log(await import('@microcluster/nest').then(() => 'loaded', (error) => error.code));
      } finally {
        for (const name of ['@nestjs', 'fastify', 'koffi', 'reflect-metadata', 'rxjs', 'typeorm']) {
          renameSync('node_modules/.without-' + name.replace('@', ''), 'node_modules/' + name);
        }
      }
    `);

    expect(output).toMatch(/\/nonexistent\/control\.socket.*\nERR_MODULE_NOT_FOUND\n$/);
  });

  it('paths outside the exports map cannot be imported', () => {
    const output = project.run(`
      const attempt = (name) => import(name).then(() => 'imported', (error) => error.code);
      console.log(await attempt('@microcluster/nest/dist/lifecycle/daemon.js'));
      console.log(await attempt('@microcluster/dqlite/dist/wire/index.js'));
    `);

    expect(output).toBe('ERR_PACKAGE_PATH_NOT_EXPORTED\nERR_PACKAGE_PATH_NOT_EXPORTED\n');
  });

  const program = `
    import { DqliteClient, type DqliteErrorCode, type NodeRole, type SqlValue } from '@microcluster/dqlite';
    import { timeLimit } from '@microcluster/dqlite/time-limit';
    import { CoreApi, MicroclusterModule, isMicroclusterError } from '@microcluster/nest';
    import { MicroclusterClient, type ClusterMember } from '@microcluster/nest/client';
    import { Controller, Get, Module } from '@nestjs/common';

    @CoreApi()
    @Controller('1.0/items')
    class ItemsController {
      @Get() list(): string[] { return []; }
    }

    @Module({
      imports: [MicroclusterModule.forRoot({ stateDir: '/nonexistent', version: '1.0.0' })],
      controllers: [ItemsController],
    })
    export class AppModule {}

    export const role: NodeRole = 'stand-by';
    // @ts-expect-error this is no role
    export const wrong: NodeRole = 'standby';
    export const code: DqliteErrorCode = 'NO_LEADER';
    export const limit: AbortSignal = timeLimit(5);

    export async function first(client: DqliteClient): Promise<SqlValue | undefined> {
      const { rows } = await client.query('SELECT 1');
      return rows[0]?.[0];
    }
    export async function names(socketPath: string): Promise<string[]> {
      const members: readonly ClusterMember[] = await new MicroclusterClient({ socketPath }).clusterMembers();
      return members.map(({ name }) => name);
    }
    export function statusOf(error: unknown): number | undefined {
      return isMicroclusterError(error) ? error.status : undefined;
    }
  `;

  it('the types resolve with moduleResolution node16, and all declarations compile, even with a second Fastify', () => {
    using _ = project.separateFastify();
    expect(project.check(program, { module: 'node16', resolution: 'node16', deep: true })).toBe('');
  });

  // The project has no lockfile of ours, so npm has resolved the newest version that each range allows.
  it('a Fastify plugin can be registered, because there is one copy of Fastify', () => {
    project.npm('install', '@fastify/cookie');
    const registration = `
      import cookie from '@fastify/cookie';
      import { runDaemon } from '@microcluster/nest';

      await runDaemon(class AppModule {}, {
        configure: async (app) => void (await app.register(cookie, { secret: 'secret' })),
      });
    `;

    expect(project.check(registration, { module: 'esnext', resolution: 'bundler' })).toBe('');
    expect(project.npm('ls', 'fastify', '--all', '--parseable').trim().split('\n')).toHaveLength(1);
  });

  it('the types resolve with moduleResolution bundler', () => {
    expect(project.check(program, { module: 'esnext', resolution: 'bundler' })).toBe('');
  });

  it('the types resolve with moduleResolution node10, for CommonJS', () => {
    expect(project.check(program, { module: 'commonjs', resolution: 'node10' })).toBe('');
  });

  it('a type error in the application is detected', () => {
    const output = project.check(
      `import { timeLimit } from '@microcluster/dqlite/time-limit';\ntimeLimit('5');`,
      { module: 'esnext', resolution: 'bundler' },
    );

    expect(output).toMatch(/^program\.ts\(2,11\): error TS2345/);
  });
});
