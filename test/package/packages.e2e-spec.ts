/** Tests the packages as users get them: packed and installed outside this repository, as the tutorial describes. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { SERIES } from '../../libs/engine/series.mjs';
import { blocksBelow } from '../docs/document.js';
import { expectFailoverOutput } from '../docs/minimal-project.js';
import { REPOSITORY, VERSION } from '../support/programs.js';
import { InstalledProject } from './installed-project.js';
import { PNPM } from './npm-versions.js';
import { ENGINE_WORKS, PACKAGES_WORK, USE_ENGINE, USE_PACKAGES } from './use-packages.js';

const TIMEOUT_MS = 900_000;

const ENGINE_PACKAGE = `@microcluster/engine-${process.platform}-${process.arch}`;
const FOLDERS = {
  '@microcluster/cli': 'libs/cli',
  '@microcluster/console': 'libs/console',
  '@microcluster/dqlite': 'libs/dqlite',
  '@microcluster/nest': 'libs/microcluster',
  '@microcluster/services': 'libs/services',
  '@microcluster/testing': 'libs/testing',
};

const BUILT_BY_VITE = ['dist/built-files.js', 'dist/THIRD-PARTY-LICENSES.md'];

let project: InstalledProject;

beforeAll(async () => {
  project = await InstalledProject.create();
  if (project.printed.code !== 0) throw new Error(project.printed.output);
}, TIMEOUT_MS);

afterAll(async () => {
  await project[Symbol.asyncDispose]();
});

it('the installed application forms a cluster that survives the loss of its leader', async () => {
  const { code, output } = project.printed;
  expect(code, output).toBe(0);
  expectFailoverOutput(output);
  await project.idle();
});

describe('a tarball', () => {
  it.each(Object.entries(FOLDERS))(
    'of %s holds its license, its README and its compiled sources',
    (name, folder) => {
      const files = project.filesOf(name);

      expect(files).toEqual(
        expect.arrayContaining(['LICENSE', 'README.md', 'package.json', 'dist/index.js']),
      );
      const compiled = files.filter(
        (file) => file.startsWith('dist/') && !BUILT_BY_VITE.includes(file),
      );
      expect(files.filter((file) => !file.startsWith('dist/'))).toHaveLength(3);
      const sourceOf = (file: string): string =>
        file.replace(/^dist/, 'src').replace(/\.(d\.ts|js|js\.map)$/, '.ts');
      const withoutSource = compiled.filter(
        (file) => !existsSync(join(REPOSITORY, folder, sourceOf(file))),
      );
      expect(withoutSource).toEqual([]);
      expect(compiled.filter((file) => /\.(spec|fixture)\./.test(file))).toEqual([]);
    },
  );

  it('of the console holds the built user interface, and the licenses of the libraries in it', () => {
    expect(project.filesOf('@microcluster/console')).toEqual(expect.arrayContaining(BUILT_BY_VITE));
  });

  it('of the engine holds the libraries, their licenses and the source of libdqlite', () => {
    expect(project.filesOf(ENGINE_PACKAGE).toSorted()).toEqual([
      'COPYING',
      'LICENSE',
      'NOTICE',
      'README.md',
      'lib/libdqlite.so.0',
      'lib/liblz4.so.1',
      'lib/libsqlite3-pinned.so.0',
      'lib/libuv.so.1',
      'licenses/liblz4.txt',
      'licenses/libsqlite3.txt',
      'licenses/libuv.txt',
      'package.json',
      expect.stringMatching(/^source\/dqlite-1\.18\.\d+\.tar\.gz$/),
      ...[...SERIES.map(({ name }) => `${name}.patch`), 'series']
        .map((file) => `source/patches/${file}`)
        .sort(),
    ]);
  });
});

it("packing removes earlier packages, but keeps the other architecture's engine and other files", async () => {
  const { code, output } = await project.inNewFolder(`
    touch microcluster-{console,nest,services,engine-linux-x64,engine-linux-arm64}-0.0.1.tgz microcluster-notes-1.0.0.tgz
    touch microcluster-engine-linux-{x64,arm64}-${VERSION}.tgz
    npm run --prefix '${REPOSITORY}' pack -- "$PWD" --no-engine > /dev/null
    ls`);

  expect(code, output).toBe(0);
  expect(output.trimEnd().split('\n')).toEqual([
    `microcluster-cli-${VERSION}.tgz`,
    `microcluster-console-${VERSION}.tgz`,
    `microcluster-create-${VERSION}.tgz`,
    `microcluster-dqlite-${VERSION}.tgz`,
    `microcluster-engine-linux-${process.arch === 'x64' ? 'arm64' : 'x64'}-${VERSION}.tgz`,
    `microcluster-nest-${VERSION}.tgz`,
    'microcluster-notes-1.0.0.tgz',
    `microcluster-services-${VERSION}.tgz`,
    `microcluster-testing-${VERSION}.tgz`,
    `microcluster-tools-${VERSION}.tgz`,
  ]);
});

describe('another project', () => {
  const limit = { timeout: TIMEOUT_MS };

  it(
    'installs the packages offline for production from its lockfile, without compiling',
    limit,
    async () => {
      // Without the URLs in the lockfile, `npm ci` needs metadata that `npm install` does not put into the cache.
      const script = `
      export npm_config_omit_lockfile_registry_resolved=false
      npm init --yes
      npm install --package-lock-only --offline ${project.packages}/*.tgz
      npm install --package-lock-only --save-dev sqlite3
      npm ci --offline --omit=dev
      ${USE_ENGINE}
      ${USE_PACKAGES}`;
      const { code, output, used } = await project.inNewFolder(script);

      expect(code, output).toBe(0);
      expect(output.endsWith(ENGINE_WORKS + PACKAGES_WORK), output).toBe(true);
      expect(used).toBe('');
    },
  );

  it.runIf(PNPM)(
    'installs the packages with pnpm, which allows only declared imports',
    limit,
    async () => {
      const [install] = await blocksBelow('docs/install.md', '## pnpm');
      const { code, output } = await project.inNewFolder(`
      PATH="${PNPM?.PATH}"
      pnpm init --no-init-package-manager
      echo 'hoist: false' > pnpm-workspace.yaml
      ${install.text.replace('/tmp/microcluster', project.packages)}
      pnpm add --allow-build=@scarf/scarf @nestjs/terminus @nestjs/swagger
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
    },
  );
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
    import { ConsoleModule } from '@microcluster/console';
    import { DqliteClient, type DqliteErrorCode, type NodeRole, type SqlValue } from '@microcluster/dqlite';
    import { timeLimit } from '@microcluster/dqlite/time-limit';
    import { CoreApi, MicroclusterModule, isMicroclusterError } from '@microcluster/nest';
    import { MicroclusterClient, type ClusterMember } from '@microcluster/nest/client';
    import { isServiceError } from '@microcluster/services';
    import { ClusterFilesModule } from '@microcluster/services/files';
    import type { Locks } from '@microcluster/services/locks';
    import { ClusterQueueModule, JobHandler, type Job } from '@microcluster/services/queue';
    import { Controller, Get, Module } from '@nestjs/common';

    @CoreApi()
    @Controller('1.0/items')
    class ItemsController {
      @Get() list(): string[] { return []; }
    }

    class Mailer {
      @JobHandler('send') send({ data }: Job<{ to: string }>): string { return data.to; }
    }

    @Module({
      imports: [
        MicroclusterModule.forRoot({ stateDir: '/nonexistent', version: '1.0.0' }),
        ConsoleModule.forRoot({ address: ':8443', title: 'Notes' }),
        ClusterFilesModule.forRoot(),
        ClusterQueueModule.forRoot(),
      ],
      providers: [Mailer],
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
    export function token(locks: Locks): Promise<number | boolean> {
      return locks.withLock('a', (lock) => lock.fencingToken).catch((error) => isServiceError(error, 'LOCK_TIMEOUT'));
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

// These tests come last, because they add the optional peers to the project.
describe('@microcluster/services', () => {
  /** The optional peers that each entry point may use. Fastify is always installed, as a dependency of Nest's adapter. */
  const ENTRY_POINTS = [
    { entry: 'locks', module: 'ClusterLocksModule', peers: [] },
    { entry: 'queue', module: 'ClusterQueueModule', peers: [] },
    { entry: 'changes', module: 'ClusterChangesModule', peers: [] },
    { entry: 'files', module: 'ClusterFilesModule', peers: [] },
    { entry: 'schedule', module: 'ClusterScheduleModule', peers: ['@nestjs/schedule'] },
    { entry: 'throttler', module: 'ClusterThrottlerModule', peers: ['@nestjs/throttler'] },
    { entry: 'cache', module: 'ClusterCacheModule', peers: ['keyv'] },
    {
      entry: 'socket.io',
      module: 'ClusterSocketIoModule',
      peers: ['@nestjs/platform-socket.io', 'socket.io', 'socket.io-adapter'],
    },
  ];
  const allPeers = ENTRY_POINTS.flatMap(({ peers }) => peers);
  let installedBefore: string[];

  beforeAll(() => {
    installedBefore = allPeers.filter((name) =>
      existsSync(join(project.path, 'node_modules', name)),
    );
    project.npm('install', '--prefer-offline', ...allPeers);
  }, TIMEOUT_MS);

  it('installs none of its optional peers', () => {
    expect(installedBefore).toEqual([]);
  });

  it.each(
    [
      ENTRY_POINTS.filter(({ peers }) => peers.length === 0),
      ...ENTRY_POINTS.filter(({ peers }) => peers.length > 0).map((it) => [it]),
    ].map((entries) => ({
      entries,
      names: entries.map(({ entry }) => entry),
      peers: entries.flatMap(({ peers }) => peers),
    })),
  )('$names can be required and imported with only the peers $peers', ({ entries, peers }) => {
    using _ = project.without(allPeers.filter((name) => !peers.includes(name)));
    const output = project.run(`
      import { createRequire } from 'node:module';
      for (const { entry, module } of ${JSON.stringify(entries)}) {
        const required = createRequire(import.meta.url)('@microcluster/services/' + entry);
        const imported = await import('@microcluster/services/' + entry);
        if (required[module] === imported[module]) console.log(imported[module].name);
      }
    `);

    expect(output.trimEnd().split('\n')).toEqual(entries.map(({ module }) => module));
  });

  it('has types for every entry point with moduleResolution node10, for CommonJS', () => {
    const program = ENTRY_POINTS.map(
      ({ entry, module }) => `export { ${module} } from '@microcluster/services/${entry}';`,
    ).join('\n');

    expect(project.check(program, { module: 'commonjs', resolution: 'node10' })).toBe('');
  });
});
