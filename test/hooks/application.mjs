#!/usr/bin/env node
/**
 * An application whose hooks create a file and a row, and whose routes and hooks can take any time. A test controls it
 * through the files in `<state directory>.test`. `hooked-member.ts` describes them.
 */
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  ConflictException,
  Controller,
  Get,
  Global,
  HttpCode,
  Inject,
  Module,
  Post,
  Redirect,
  Req,
  Res,
  Sse,
  StreamableFile,
  UseGuards,
  UseInterceptors,
} from '@nestjs/common';
import { ConsoleModule } from '@microcluster/console';
import {
  AllowedBeforeInit,
  ClusterState,
  CoreApi,
  InitializedGuard,
  MicroclusterModule,
  PreInit,
  ProxyTarget,
  RawResponse,
  runDaemon,
  ServeUnix,
} from '@microcluster/nest';
import { Microcluster } from '@microcluster/nest/client';
import { parseDaemonFlags } from '@microcluster/nest/flags';
import { FAILPOINT_ACTION } from '@microcluster/nest/testing-seam';
import { concat, map, NEVER, of } from 'rxjs';
import { DataSource } from 'typeorm';

const flags = parseDaemonFlags();
const { stateDir } = flags.values;
const folder = `${stateDir}.test`;
const serviceData = join(folder, 'service-data');
const daemon = new Microcluster(stateDir);
const { TEST_PROBES, TEST_SEEDS, TEST_PRE_INIT, TEST_CONSOLE } = process.env;
const requestMs = Number.parseInt(process.env.MICROCLUSTER_REQUEST_TIMEOUT ?? '30') * 1_000;
mkdirSync(folder, { recursive: true });

const note = (text) => appendFileSync(join(folder, 'notes'), `${text}\n`);

function orderFor(step) {
  const file = join(folder, `order.${step}`);
  return existsSync(file) ? readFileSync(file, 'utf8') : undefined;
}

/** Does what the test has ordered for a hook, a route or a failpoint. */
async function obey(step, signal) {
  const order = orderFor(step);
  if (order === undefined) return;
  note(`${step} began`);
  signal?.addEventListener('abort', () => note(`${step} aborted`));
  if (order === 'error') throw new Error(`${step} failed`);
  if (order.startsWith('SIG')) process.kill(process.pid, order);
  if (order !== 'wait') await new Promise(() => undefined);
  const timer = setTimeout(() => note(`${step} is slow`), 1.5 * requestMs);
  try {
    while (orderFor(step) === 'wait') await sleep(50, undefined, { signal });
  } finally {
    clearTimeout(timer);
  }
  if (orderFor(step) === 'error') throw new Error(`${step} failed`);
  note(`${step} finished`);
}

/** Notes what a hook can use. */
async function probe(hook, state) {
  const attempts = {
    status: async () => state.databaseStatus.open || Promise.reject(new Error('closed')),
    database: () => state.transaction((manager) => manager.query('SELECT * FROM disks')),
    members: () => state.askLeader((client) => client.clusterMembers()),
    async routes() {
      await daemon.getClusterMembers();
      await daemon.listJoinTokens();
      await daemon.withClient((client) => client.request('GET', '/1.0/disks'));
    },
  };
  // A removed member would look for a leader for much longer.
  const timeout = sleep(10_000, [], { ref: false });
  const usable = await Promise.all(
    Object.entries(attempts).map(([name, attempt]) =>
      Promise.race([
        attempt().then(
          () => name,
          () => [],
        ),
        timeout,
      ]),
    ),
  );
  note(`${hook} can use: ${usable.flat().join(' ')}`);
}

const addDisk = ({ state }) =>
  state.transaction((manager) => manager.query('INSERT INTO disks VALUES (?)', [state.name]));

const work = {
  preInit({ state }) {
    if (existsSync(serviceData)) throw new Error('The service has data of another cluster');
    writeFileSync(serviceData, `${state.name} ${state.address}`);
  },
  postBootstrap: addDisk,
  preJoin: addDisk,
  async preRemove({ state }, { force }) {
    note(`preRemove of ${state.name}, force ${force}`);
    rmSync(serviceData, { force: true });
    await state.transaction((manager) =>
      manager.query('DELETE FROM disks WHERE member = ?', [state.name]),
    );
  },
};

const HOOKS = `preInit postBootstrap preJoin postJoin newMember start databaseOpen databaseClose heartbeat preRemove
  postRemove daemonConfigUpdate restore`;
const hooks = Object.fromEntries(
  HOOKS.split(/\s+/).map((hook) => [
    hook,
    async (context, details) => {
      if (TEST_PROBES) await probe(hook, context.state);
      // A hook that creates something does so first, and one that deletes something does so last.
      if (hook === 'preRemove') await obey(hook, context.signal);
      await work[hook]?.(context, details);
      if (hook !== 'preRemove') await obey(hook, context.signal);
    },
  ]),
);

/** Aborts when the caller leaves. */
function signalOf(reply) {
  const left = new AbortController();
  reply.raw.once('close', () => reply.raw.writableFinished || left.abort());
  return left.signal;
}

class Disks {
  constructor(state, database) {
    Object.assign(this, { state, database });
  }

  /** Such a hook waits for the database, and makes all requests wait for it in turn. */
  async onModuleInit() {
    if (TEST_SEEDS) await this.database.query('SELECT 1');
  }

  list() {
    return this.database.query('SELECT member FROM disks ORDER BY member');
  }

  async format(_request, reply) {
    await obey('format', signalOf(reply));
    return this.state.name;
  }

  /** The calls of the application to another member. */
  ask({ query }) {
    return this.state.askMember(query.member, (client) =>
      client.request('POST', '/1.0/disks/format', { timeoutMs: 0 }),
    );
  }

  file() {
    const disposition = 'attachment; filename="log"';
    return new StreamableFile(Buffer.from(`log of ${this.state.name}`), { disposition });
  }

  raw() {
    return { metadata: this.state.name };
  }

  rawError() {
    throw new ConflictException(`${this.state.name} is busy`);
  }

  error(_request, reply) {
    reply.header('retry-after', '7');
    throw new ConflictException({ message: `${this.state.name} is busy`, disk: 'sda' });
  }

  manual({ headers }, reply) {
    reply.header('set-cookie', ['a=1', 'b=2']).header('x-member', this.state.name);
    reply.code(206).type('text/plain').send(`range ${headers.range}`);
  }

  empty() {}

  redirect() {
    return { url: `/${this.state.name}`, statusCode: 307 };
  }

  wrapped() {
    return this.state.name;
  }

  events() {
    return concat(of({ data: this.state.name }), NEVER);
  }

  /** An endless download. It notes every 16 MiB that the caller has taken. */
  zeros() {
    const chunk = Buffer.alloc(1024 * 1024);
    let mebibytes = 0;
    const stream = new Readable({
      read() {
        mebibytes += 1;
        if (mebibytes % 16 === 0) note(`zeros ${mebibytes}`);
        this.push(chunk);
      },
    });
    return new StreamableFile(stream.once('close', () => note('zeros closed')));
  }
}

class Setup {
  async bootstrap({ body: { name, address } }, reply) {
    await daemon.newCluster(name, address, { signal: signalOf(reply), timeoutMs: 0 });
  }
}

/** Applies the decorators. Every method receives the request and the reply. */
function declare(controller, ofClass, ofMethods) {
  const { prototype } = controller;
  for (const [method, decorators] of Object.entries(ofMethods)) {
    Req()(prototype, method, 0);
    Res({ passthrough: method !== 'manual' })(prototype, method, 1);
    const descriptor = Object.getOwnPropertyDescriptor(prototype, method);
    for (const decorate of decorators) decorate(prototype, method, descriptor);
  }
  for (const decorate of ofClass) decorate(controller);
}

const wrap = { intercept: (_context, next) => next.handle().pipe(map((data) => ({ data }))) };
Inject(ClusterState)(Disks, undefined, 0);
Inject(DataSource)(Disks, undefined, 1);
declare(Disks, [Controller('1.0/disks'), CoreApi(), ServeUnix()], {
  list: [Get(), UseGuards(InitializedGuard)],
  format: [Post('format'), ProxyTarget()],
  ask: [Post('ask')],
  file: [Get('file'), ProxyTarget()],
  raw: [Get('raw'), RawResponse(), ProxyTarget()],
  rawError: [Get('raw-error'), RawResponse(), ProxyTarget()],
  error: [Get('error'), ProxyTarget()],
  manual: [Get('manual'), ProxyTarget()],
  empty: [Get('empty'), HttpCode(204), ProxyTarget()],
  redirect: [Get('redirect'), Redirect(), ProxyTarget()],
  wrapped: [Get('wrapped'), UseInterceptors(wrap), ProxyTarget()],
  events: [Sse('events'), ProxyTarget()],
  zeros: [Get('zeros'), ProxyTarget()],
});
declare(Setup, [Controller('1.0/setup'), CoreApi(), PreInit()], {
  bootstrap: [Post(), AllowedBeforeInit()],
});

class Failpoints {}
Module({
  providers: [{ provide: FAILPOINT_ACTION, useValue: (point) => obey(point) }],
  exports: [FAILPOINT_ACTION],
})(Failpoints);
Global()(Failpoints);

class Application {}
Module({
  imports: [
    Failpoints,
    MicroclusterModule.forRoot({
      version: '1',
      hooks,
      migrations: [(sql) => sql.execute('CREATE TABLE disks (member TEXT PRIMARY KEY)')],
      ...(TEST_PRE_INIT && { preInitListenAddress: TEST_PRE_INIT }),
    }),
    ...(TEST_CONSOLE ? [ConsoleModule.forRoot({ address: TEST_CONSOLE })] : []),
  ],
  controllers: [Disks, Setup],
})(Application);

await runDaemon(Application, { flags });
