/** Checks that the names that users need most have an example in the API reference, and that it compiles. */
import ts from 'typescript';
import { expect, it } from 'vitest';
import { entryPoints } from '../../scripts/reference/api.mjs';
import { REPOSITORY } from '../support/programs.js';
import { Sandbox } from './sandbox.js';

const NAMES: Record<string, string[]> = {
  '@microcluster/nest': [
    'MicroclusterModule',
    'runDaemon',
    'expand',
    'contract',
    'CoreApi',
    'ServeUnix',
    'PreInit',
    'Server',
    'TrustGuard',
    'InitializedGuard',
    'ListenerGuard',
    'ClusterState',
    'ClusterEvents',
    'ClusterBus',
    'Consistency',
    'OnDatabaseOpen',
    'ReadinessCheck',
  ],
  '@microcluster/nest/client': ['Microcluster', 'RemoteMicrocluster'],
  '@microcluster/dqlite': ['DqliteDataSource', 'isDqliteError'],
  '@microcluster/console': ['ConsoleModule', 'ConsolePage'],
  '@microcluster/testing': ['Test', 'TestCluster', 'inject'],
  '@microcluster/services/schedule': ['OncePerCluster'],
  '@microcluster/services/locks': ['Locks', 'Singleton'],
  '@microcluster/services/queue': ['JobQueue', 'JobHandler'],
  '@microcluster/services/changes': ['watchTable', 'Reconcile', 'OnChange'],
  '@microcluster/services/files': ['FileStore'],
};

/** The parts of the reader's application that the examples refer to. */
const APPLICATION = `
${Object.entries(NAMES)
  .map(([from, names]) => `import { ${names.join()} } from '${from}';`)
  .join('\n')}
import { AllowUntrusted, type HookContext, type SchemaUpdate } from '@microcluster/nest';
import type { ReconcileRequest } from '@microcluster/services/changes';
import type { HeldLock } from '@microcluster/services/locks';
import type { Job } from '@microcluster/services/queue';
import type { ScheduledRun } from '@microcluster/services/schedule';
import { Controller, Get, Module, Post, UseGuards, type INestApplication } from '@nestjs/common';
import { Cron } from '@nestjs/schedule';
import type { FastifyRequest } from 'fastify';
import { access, writeFile } from 'node:fs/promises';
import { QueryFailedError, type DataSource, type Repository } from 'typeorm';
import { expect } from 'vitest';

declare class AppModule {}
declare class ApiKeyGuard {}
declare class Note { id: number }
declare class Device { id: number }
declare class Provider { devices: Repository<Device> }
declare const CreateNotes: SchemaUpdate, CreateDevices: SchemaUpdate;
declare const AddDueDate: SchemaUpdate, DropLegacyFlag: SchemaUpdate;
declare const app: INestApplication, dataSource: DataSource, request: FastifyRequest, error: unknown;
declare const bus: ClusterBus, locks: Locks, queue: JobQueue, files: FileStore;
declare const apiToken: string, fingerprint: string, prices: Map<string, number>;
declare const draft: { id: number }, invoice: { id: number };
declare function readSensors(signal: AbortSignal): Promise<void>;
declare function sendInvoice(id: number, signal: AbortSignal): Promise<void>;
declare function installFirmware(device: Device, signal: AbortSignal): Promise<void>;
`;

/** Puts methods into a provider, and statements into a function, where they can shadow the application's names. */
function programOf(example: string): string {
  const code = example.replaceAll('\\@', '@').replaceAll(/^export /gm, '');
  const isMethod = /^(?:@|constructor)/.test(code) && !/^class /m.test(code);
  const body = code.replace(/^constructor\(.*?\) \{/, '$& super();');
  return `${APPLICATION}\n${isMethod ? 'class Example extends Provider' : 'async function example()'} {\n${body}\n}`;
}

it('the names that users need most have examples that compile', async () => {
  await using sandbox = await Sandbox.create();
  const entries = (await entryPoints(REPOSITORY)).filter(({ specifier }) => specifier in NAMES);
  const program = ts.createProgram(
    entries.map(({ types }) => types),
    { module: ts.ModuleKind.NodeNext },
  );
  const checker = program.getTypeChecker();
  const withExample = new Set<string>();
  for (const { specifier, types } of entries) {
    const file = program.getSourceFile(types);
    const module = file && checker.getSymbolAtLocation(file);
    for (const symbol of module ? checker.getExportsOfModule(module) : []) {
      if (!NAMES[specifier].includes(symbol.name)) continue;
      const isAlias = symbol.flags & ts.SymbolFlags.Alias;
      const tags = (isAlias ? checker.getAliasedSymbol(symbol) : symbol).getJsDocTags();
      for (const [at, { text }] of tags.filter(({ name }) => name === 'example').entries()) {
        const source = programOf(ts.displayPartsToString(text));
        await sandbox.addSource(`// src/${symbol.name}-${at}.ts\n${source}`);
        withExample.add(symbol.name);
      }
    }
  }

  expect([...withExample].toSorted()).toEqual(Object.values(NAMES).flat().toSorted());
  expect(await sandbox.run('npx tsc --noEmit')).toEqual({ code: 0, output: '' });
});
