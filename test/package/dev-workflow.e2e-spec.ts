/** Uses `npm run dev` while packages are installed, branches change and a debugger is attached. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { WebSocket } from 'undici';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { folderWith } from '../../libs/tools/src/bundle/folder.fixture.js';
import { freePorts, HOST } from '../../libs/tools/src/dev/ports.js';
import { REPOSITORY } from '../support/programs.js';
import { Dev, groups, READY } from './dev-run.js';

const COPY = 'mkdir -p dist && cp src/main.js dist';
const WAITING = /Waiting for a change/;

afterAll(() => groups.destroy());

/** A daemon with one migration for each table. */
function daemon(tables: readonly string[] = [], prefix = ''): string {
  const migrations = tables.map(
    (table, index) => `class Create_${table}_170000000000${index} {
      async up(db) { await db.query('CREATE TABLE ${table} (id integer)'); }
      async down() {}
    }`,
  );
  return `${prefix}
    import { MicroclusterModule, runDaemon } from '@microcluster/nest';
    const imports = [MicroclusterModule.forRoot({ version: '1', migrations: [${migrations}] })];
    await runDaemon({ module: class App {}, imports });`;
}

/** Creates a project in an npm workspace, whose parent folder provides the framework. */
function projectWith(main: string, build = COPY): string {
  const dev = `node ${join(REPOSITORY, 'libs/tools/dist/main.js')} dev`;
  const root = folderWith({
    'team/package.json': { workspaces: ['app'] },
    'team/app/package.json': { name: 'app', type: 'module', scripts: { build, dev } },
    'team/app/src/main.js': main,
    'team/helpers/package.json': { name: 'team-helpers', version: '1.0.0' },
    'team/helpers/index.js': '',
  });
  mkdirSync(join(root, 'node_modules'));
  symlinkSync(
    join(REPOSITORY, 'node_modules/@microcluster'),
    join(root, 'node_modules/@microcluster'),
  );
  return join(root, 'team/app');
}

function start(project: string, ...args: string[]): Dev {
  const dev = new Dev(project, args);
  onTestFinished(() => dev.signal('SIGINT'));
  return dev;
}

async function npm(project: string, ...args: string[]): Promise<void> {
  const flags = ['--offline', '--no-audit', '--no-fund'];
  await promisify(execFile)('npm', [...args, ...flags], { cwd: join(project, '..') });
}

it('starts again after "npm install" in the workspace has added a missing package', async () => {
  const project = projectWith(daemon([], "import 'team-helpers';"));
  const dev = start(project, '--members', '1');
  expect(await dev.until(WAITING)).toContain('team-helpers');

  await npm(project, 'install', './helpers');

  await dev.until(READY);
});

it('builds again after "npm ci"', async () => {
  const project = projectWith(daemon(), `node -r team-helpers -e 0 && ${COPY}`);
  await npm(project, 'install', '--package-lock-only', './helpers');
  const dev = start(project, '--members', '1');
  expect(await dev.until(/The build exited/)).toContain('team-helpers');

  await npm(project, 'ci');

  await dev.until(READY);
});

it('repeats a failed build only once if the build itself installs packages', async () => {
  const install = 'mkdir -p node_modules && touch node_modules/.package-lock.json';
  const dev = start(projectWith('', `${install} && false`));

  await dev.until(WAITING);
  await dev.until(WAITING);

  const builds = (): number => dev.output.split('Building').length - 1;
  await expect(expect.poll(builds, { timeout: 3_000 }).toBe(3)).rejects.toThrow(
    'expected 2 to be 3',
  );
});

it('moves the data of a branch aside, and brings it back under a name in any case', async () => {
  const project = projectWith(daemon(['notes', 'tags']));
  const switchTo = (...tables: string[]): void =>
    writeFileSync(join(project, 'src/main.js'), daemon(tables));
  const identity = (): string =>
    readFileSync(join(project, '.microcluster/n1/cluster.crt'), 'utf8');
  let dev = start(project, '--members', '1');
  await dev.until(READY);
  const original = identity();

  switchTo('notes');
  await dev.until(/The cluster did not start[^]*npm run dev -- --data NAME/);
  await dev.signal('SIGINT');
  dev = start(project, '--members', '1', '--data', 'release/1');
  expect(await dev.until(READY)).toContain('npm run dev -- --data default');
  expect(identity()).not.toBe(original);

  await dev.signal('SIGINT');
  switchTo('notes', 'tags');
  await start(project, '--data', 'Default').until(READY);
  expect(identity()).toBe(original);
});

it('opens a debugger port for each member, and waits for a paused member', async () => {
  const [busy = 0] = await freePorts(1, []);
  const server = createServer().listen(busy, HOST);
  onTestFinished(() => void server.close());
  const prefix = `
    import { fork } from 'node:child_process';
    if (process.argv[2] === 'child') process.exit();
    fork(process.argv[1], ['child']);
    process.on('SIGUSR2', () => { debugger; });`;
  const project = projectWith(daemon([], prefix));
  const dev = start(project, '--members', '2', '--inspect', String(busy));
  const portsIn = (output: string): string[] =>
    [...output.matchAll(/Debugger of n\d: (\S+)/g)].map(([, address = '']) => address);
  const addresses = portsIn(await dev.until(READY));
  expect(new Set([...addresses, `${HOST}:${busy}`]).size).toBe(3);
  const attach = async (address: string | undefined): Promise<WebSocket> => {
    const targets = await (await fetch(`http://${address}/json`)).json();
    const socket = new WebSocket(
      (targets as [{ webSocketDebuggerUrl: string }])[0].webSocketDebuggerUrl,
    );
    onTestFinished(() => socket.close());
    await once(socket, 'open');
    socket.send('{"id":1,"method":"Debugger.enable"}');
    await once(socket, 'message');
    return socket;
  };
  const [first] = await Promise.all(addresses.map(attach));
  const paused = new Promise((resolve) => {
    first?.addEventListener(
      'message',
      ({ data }) => /Debugger\.paused/.test(data) && resolve(data),
    );
  });
  const { pid } = dev.member('n1');
  process.kill(pid, 'SIGUSR2');
  await paused;

  writeFileSync(join(project, 'src/main.js'), `${daemon([], prefix)}\n`);

  await dev.until(/n1 has not shut down/);
  expect(() => process.kill(pid, 0)).not.toThrow();
  first?.send('{"id":2,"method":"Debugger.resume"}');
  await dev.until(READY);
  await Promise.all(addresses.map(attach));
  expect(dev.output).not.toMatch(/was killed|n2 has not shut down|Starting inspector/);
});
