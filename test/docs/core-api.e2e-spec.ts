/** Runs the manual's examples of the Core API on real daemons, before and after a bootstrap. */
import { X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { freeAddresses } from '../support/addresses.js';
import { REPOSITORY } from '../support/programs.js';
import { blocksBelow, blocksOf } from './document.js';
import { Sandbox } from './sandbox.js';

const CONTROL = 'npx microctl --state-dir state';
const START = `STATE_DIR=$PWD/state node dist/main.js > log 2>&1 &\n${CONTROL} waitready --timeout 60`;
const SOCKET = '--unix-socket state/control.socket http://localhost';
const AS_MEMBER = '--cert state/server.crt --key state/server.key';
const CLOSED = 0;

function shellOf(sandbox: Sandbox) {
  const run = async (script: string) => {
    const { code, output } = await sandbox.run(script);
    expect(code, output).toBe(0);
    return output;
  };
  const read = (file: string) => readFile(join(sandbox.directory, file), 'utf8');
  const status = async (target: string) => {
    await sandbox.run(`curl -sk --max-time 60 -o body -w '%{http_code}' ${target} > status`);
    return Number(await read('status'));
  };
  const stop = async () => {
    await run(`${CONTROL} shutdown`);
    await sandbox.idle();
    return read('log');
  };
  return { run, read, status, stop };
}

it("the README's example serves what its table says", async () => {
  await using sandbox = await Sandbox.create();
  const { run, read, status, stop } = shellOf(sandbox);
  const [web, preInit, core] = await freeAddresses(3);
  const [example] = await blocksOf('README.md', 'ts');
  await sandbox.addSource(example.replace('0.0.0.0:3000', web).replace('127.0.0.1:8000', preInit));
  const listeners = {
    'Unix socket': SOCKET,
    'Port 8000': `https://${preInit}`,
    'Cluster port': `${AS_MEMBER} https://${core}`,
    'Port 3000': `http://${web}`,
  };
  const lines = (await readFile(join(REPOSITORY, 'README.md'), 'utf8')).split('\n');
  const expectColumn = async (column: number) => {
    for (const [name, target] of Object.entries(listeners)) {
      const cell = lines.find((line) => line.startsWith(`| ${name}`)).split('|')[column];
      const absent = cell.trim() === 'Closed' ? CLOSED : 404;
      for (const path of ['/core/1.0', '/1.0/uptime', '/notes']) {
        const [body, served] = path === '/notes' ? [`--json '{"text":"hello"}'`, 201] : ['', 200];
        const expected = cell.includes(`\`${path}\``) ? served : absent;
        expect([name, path, await status(`${body} ${target}${path}`)]).toEqual([
          name,
          path,
          expected,
        ]);
      }
    }
  };

  await run(`npx tsc\n${START}`);
  await expectColumn(4);
  await run(`${CONTROL} init n1 ${core} --bootstrap`);
  await expectColumn(5);

  expect(await read('body')).toBe('[{"text":"hello"}]');
  expect(await status(`https://${core}/1.0/uptime`)).toBe(403);
  await stop();
});

it("the reference's servers map opens both servers", async () => {
  await using sandbox = await Sandbox.create();
  const { run, read, status, stop } = shellOf(sandbox);
  const [preInit, additional, core] = await freeAddresses(3);
  const [example] = await blocksOf('docs/reference/core-api.md', 'ts');
  const [listMembers] = await blocksOf('docs/reference/core-api.md', 'sh');
  await sandbox.addSource(
    example.replace('10.0.0.100:8000', preInit).replace('10.0.0.100:9000', additional),
  );
  await sandbox.addSource(`// src/main.ts
    import { runDaemon } from '@microcluster/nest';
    import { AppModule } from './app.module.js';
    await runDaemon(AppModule);`);
  const statuses = async (path: string) => [
    await status(`${SOCKET}${path}`),
    await status(`https://${preInit}${path}`),
    await status(`${AS_MEMBER} https://${core}${path}`),
    await status(`${AS_MEMBER} https://${additional}${path}`),
  ];

  await run(`npx tsc\n${START}`);
  expect(await statuses('/1.0/hardware')).toEqual([200, 200, CLOSED, CLOSED]);
  expect(await statuses('/1.0/reports')).toEqual([404, 404, CLOSED, CLOSED]);
  await run(`${CONTROL} init n1 ${core} --bootstrap`);
  expect(await statuses('/1.0/hardware')).toEqual([200, CLOSED, 200, 404]);
  expect(await statuses('/1.0/reports')).toEqual([404, CLOSED, 404, 200]);

  expect(await read('state/certificates/additional-api.crt')).not.toBe(
    await read('state/cluster.crt'),
  );
  expect(await run(`STATE_DIR=state\n${listMembers}`)).toContain('"name":"n1"');
  await stop();
});

it("the equivalents of Go's OnAuthenticate and OnStop work", async () => {
  await using sandbox = await Sandbox.create();
  const { run, read, status, stop } = shellOf(sandbox);
  const [core] = await freeAddresses(1);
  const [agents] = await blocksBelow(
    'docs/develop/add-an-endpoint.md',
    '### Admit your own clients',
  );
  const [hook] = await blocksBelow('docs/develop/hooks-and-events.md', '## Shutdown');
  for (const { text } of [agents, hook]) await sandbox.addSource(text);
  await sandbox.addSource(`// src/main.ts
    import { MicroclusterModule, runDaemon } from '@microcluster/nest';
    import { Module } from '@nestjs/common';
    import { AgentsController } from './agents.controller.js';
    import { StopHook } from './stop.hook.js';
    @Module({
      imports: [MicroclusterModule.forRoot({ version: '1.0.0' })],
      controllers: [AgentsController],
      providers: [StopHook],
    })
    class AppModule {}
    await runDaemon(AppModule);`);

  // The key pair of a daemon that never joins serves as the agent's.
  await run(`npx tsc\n${START}\nkill -TERM $!\nwait\nmv state agent`);
  expect(await read('log')).toMatch(/^Stopping /m);
  await run(`${START}\n${CONTROL} init n1 ${core} --bootstrap`);
  await run(`${CONTROL} sql 'CREATE TABLE agents (fingerprint TEXT)'`);
  const settings = `https://${core}/1.0/agents/settings`;
  const asAgent = '--cert agent/server.crt --key agent/server.key';
  expect(await status(`${asAgent} ${settings}`)).toBe(403);

  const { fingerprint256 } = new X509Certificate(await read('agent/server.crt'));
  await run(`${CONTROL} sql "INSERT INTO agents VALUES ('${fingerprint256}')"`);

  expect(await status(`${asAgent} ${settings}`)).toBe(200);
  expect(await status(`${AS_MEMBER} ${settings}`)).toBe(200);
  expect(await status(settings)).toBe(403);
  expect(await status(`${asAgent} https://${core}/core/1.0/cluster`)).toBe(403);
  expect((await stop()).match(/^Stopping n1$/gm)).toHaveLength(1);
});
