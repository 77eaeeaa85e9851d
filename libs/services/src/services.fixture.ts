/** Starts applications that use the services: one member on the embedded engine, or a cluster. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { DqliteDataSource } from '@microcluster/dqlite';
import { ClusterState, Metrics, MicroclusterModule } from '@microcluster/nest';
import { Microcluster } from '@microcluster/nest/client';
import { Test, TestCluster } from '@microcluster/testing';
import { Logger, Module, type ModuleMetadata } from '@nestjs/common';
import { onTestFinished, vi } from 'vitest';

/** A root module with a table `log` for the tests' own writes. */
export function appModule({ imports = [], ...rest }: ModuleMetadata, daemon = {}) {
  const migrations = [
    (sql) => sql.execute('CREATE TABLE log (id INTEGER PRIMARY KEY, entry TEXT)'),
  ];
  const root = MicroclusterModule.forRoot({
    stateDir: 'unused',
    version: '1.0.0',
    migrations,
    ...daemon,
  });
  @Module({ imports: [root, ...imports], ...rest })
  class AppModule {}
  return AppModule;
}

/** Starts a single member, which is closed when the test finishes. */
export async function startMember(metadata: ModuleMetadata, options = {}, daemon = {}) {
  const module = await Test.createTestingModule(
    { imports: [appModule(metadata, daemon)] },
    { bootstrap: true, ...options },
  ).compile();
  const app = module.createNestApplication();
  let closing;
  const close = () => (closing ??= app.close());
  onTestFinished(close);
  await app.init();
  return { app, close, ...accessTo((token) => app.get(token, { strict: false })) };
}

/** Starts three members in this process. */
export async function startCluster(metadata, options = {}) {
  const cluster = await TestCluster.create(
    (member) => appModule(typeof metadata === 'function' ? metadata(member) : metadata),
    options,
  );
  onTestFinished(() => cluster.close());
  return cluster;
}

/** Shortcuts to one member. @param get returns its providers */
export function accessTo(get) {
  const admin = () => new Microcluster(get(ClusterState).paths.root);
  const request = async (method, url, body?) => {
    const client = admin().localClient();
    try {
      return await client.request(method, url, { body });
    } finally {
      await client.close();
    }
  };
  return {
    get,
    admin,
    request,
    get db() {
      return get(DqliteDataSource);
    },
    sql: (text, parameters = []) => get(DqliteDataSource).query(text, parameters),
    metrics: () => get(Metrics).text(),
    /** What `microctl GROUP COMMAND ARGS` sends. */
    command: (line, ...args) =>
      request('POST', `/core/control/commands/${line.replace(' ', '/')}`, { args }),
    findings: async () =>
      ((await request('GET', '/core/internal/report')) as { findings?: unknown[] }).findings ?? [],
    async backUp() {
      const directory = await mkdtemp(path.join(tmpdir(), 'services-'));
      onTestFinished(() => rm(directory, { recursive: true }));
      const file = path.join(directory, 'backup');
      await admin().backUp(file);
      return file;
    },
  };
}

export const of = (member) => accessTo((token) => member.get(token));

/** Collects the warnings and errors of the services, and keeps them off the console. */
export function captureLog(): string[] {
  const lines: string[] = [];
  for (const level of ['warn', 'error'] as const) {
    const spy = vi.spyOn(Logger.prototype, level).mockImplementation(function (
      this: { context?: string },
      line,
    ) {
      if (this.context?.startsWith('Cluster')) lines.push(String(line));
    });
    onTestFinished(() => spy.mockRestore());
  }
  return lines;
}

/** A promise that the test resolves. */
export function deferred<T = void>() {
  const { promise, resolve } = Promise.withResolvers<T>();
  return Object.assign(promise, { resolve });
}

/** Rejects with the signal's reason, as a well-behaved task does. */
export function untilAborted(signal: AbortSignal): Promise<never> {
  return new Promise((_, reject) => {
    if (signal.aborted) reject(signal.reason);
    signal.addEventListener('abort', () => reject(signal.reason));
  });
}
