/** Uses each compiled example once, and prints the results. */
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { setTimeout } from 'node:timers/promises';
import { freeAddress } from '@microcluster/dqlite/free-address';
import { ClusterState, MicroclusterModule } from '@microcluster/nest';
import { Microcluster } from '@microcluster/nest/client';
import { ChangeFeed } from '@microcluster/services/changes';
import { JobQueue } from '@microcluster/services/queue';
import { ClusterSchedule } from '@microcluster/services/schedule';
import { inject, Test } from '@microcluster/testing';
import { io } from 'socket.io-client';
import { DataSource } from 'typeorm';

async function withApp(metadata, options, use) {
  const module = await Test.createTestingModule(metadata, {
    bootstrap: true,
    ...options,
  }).compile();
  const app = module.createNestApplication();
  try {
    await app.init();
    await use(app);
  } finally {
    await app.close();
  }
}

async function example(name, use, { isPublic = false, ...metadata } = {}) {
  const exports = await import(`./dist/${name}/app.module.js`);
  const address = await freeAddress();
  const options = {
    ...(exports.configure && { configure: exports.configure }),
    ...(isPublic && { daemon: { servers: { web: { serverConfig: { address } } } } }),
  };
  await withApp({ imports: [exports.AppModule], ...metadata }, options, (app) =>
    use(app, exports, `http://${address}`),
  );
}

async function until(read) {
  for (const signal = AbortSignal.timeout(60_000); ; await setTimeout(10, undefined, { signal })) {
    const value = await read();
    if (value) return value;
  }
}

const served = (name, use) => example(name, (_app, _exports, url) => use(url), { isPublic: true });

await example('schedule', (app) => app.get(ClusterSchedule).runNow('Reports.nightly'));

await example('locks', async (app, { Firmware }) => {
  await app.get(Firmware).update('d1', async () => undefined);
  console.log(
    `updates: ${JSON.stringify(await app.get(DataSource).query('SELECT * FROM updates'))}`,
  );
});

await example('queue', async (app, { Users }) => {
  await app.get(Users).register('ann@example.org');
  await until(async () => (await app.get(JobQueue).summaries())[0].completed > 0);
});

const { Inventory } = await import('./dist/changes/inventory.js');
const { Monitoring } = await import('./dist/changes/monitoring.js');
const { DevicesController } = await import('./dist/changes/devices.controller.js');
await example(
  'changes',
  async (app, { Device }, url) => {
    const firstEvent = async (headers) => {
      const { body } = await fetch(`${url}/devices/changes`, { headers });
      for await (const text of body.pipeThrough(new TextDecoderStream())) {
        const [, id, data] = /id: (.*)\ndata: (.*)/.exec(text) ?? [];
        if (id !== undefined) return { id, data };
      }
    };
    const reset = await firstEvent({});
    const { applied } = await app.get(Inventory).add('d1', '2.0');
    await app.get(ChangeFeed).waitForReconcilers(Device, { timeoutMs: 60_000 });
    const inventory = await readFile(`${app.get(ClusterState).paths.root}/inventory.txt`, 'utf8');
    console.log(`inventory: ${inventory.trim()} on ${applied}`);
    const resumed = await firstEvent({ 'last-event-id': reset.id });
    console.log(`events: ${reset.data}, then ${resumed.data}`);
    const { targets } = app.get(Monitoring);
    targets.add('orphan');
    const operator = new Microcluster(app.get(ClusterState).paths.root);
    await operator.backUp('changes.mcb');
    await operator.restore('changes.mcb');
    await app.get(ChangeFeed).waitForReconcilers(Device, { timeoutMs: 60_000 });
    console.log(`targets: ${[...targets]}`);
  },
  { isPublic: true, providers: [Inventory, Monitoring], controllers: [DevicesController] },
);

await served('files', async (url) => {
  await fetch(`${url}/logos/a`, {
    method: 'PUT',
    headers: { 'content-type': 'image/png' },
    body: '.PNG.',
  });
  const response = await fetch(`${url}/logos/a`, { headers: { range: 'bytes=1-3' } });
  console.log(
    `logo: ${response.status} ${response.headers.get('content-type')} ${await response.text()}`,
  );

  for (const [label, name, type] of [
    ['longest name', 'é'.repeat(1_024 - 'logos/'.length), 'text/plain'],
    ['too long for a key', 'a'.repeat(1_024), 'text/plain'],
    ['special characters', '../a/"b" \'c\' 100%?#;+\\ 报告 😀.txt', 'text/plain'],
    ['line break', 'a\r\nSet-Cookie: b', 'text/plain'],
    ['empty type', 'b', ''],
    ['no type', 'c', undefined],
    ['type with a tab', 'd', 'text/plain\t;\tcharset=utf-8'],
    ['invalid type', 'e', 'text'],
  ]) {
    const file = `${url}/logos/${encodeURIComponent(name)}`;
    const headers = type === undefined ? {} : { 'content-type': type };
    const upload = await fetch(file, { method: 'PUT', headers, body: Buffer.from(name) });
    const { key, code = upload.status } = await upload.json();
    const download = await fetch(file);
    const isIntact = (await download.text()) === name && key === `logos/${name}`;
    console.log(`${label}: ${isIntact ? download.headers.get('content-type') : code}`);
  }
});

await served('throttler', async (url) => {
  const statuses = [];
  for (let at = 0; at < 21; at += 1)
    statuses.push((await fetch(`${url}/login`, { method: 'POST' })).status);
  console.log(
    `logins: ${statuses.filter((status) => status === 201).length} allowed, then ${statuses.at(-1)}`,
  );
});

await example('cache', async (app, { Prices }) => {
  const prices = app.get(Prices);
  const seen = [await prices.get('a', async () => 1), await prices.get('a', async () => 2)];
  await prices.changed('a');
  console.log(`prices: ${[...seen, await prices.get('a', async () => 3)]}`);
});

await served('socket-io', async (url) => {
  const client = io(url, { transports: ['websocket'] }).emit('say', 'hello');
  console.log(`said: ${await once(client, 'said', { signal: AbortSignal.timeout(60_000) })}`);
  client.close();
});

const { Audit, AuditModule } = await import('./dist/library/audit.module.js');
const { AuditFeed } = await import('./dist/library/audit-feed.js');
const { AuditBuffer } = await import('./dist/library/audit-buffer.js');
const imports = [MicroclusterModule.forRoot({ version: '1.0.0' }), AuditModule];
await withApp({ imports, providers: [AuditBuffer, AuditFeed] }, {}, async (app) => {
  await app.get(Audit).record('login');
  app.get(AuditFeed).announce('login');
  const response = await inject(app, {
    method: 'POST',
    url: '/core/control/commands/trail/list',
    payload: {},
  });
  console.log(`audit list: ${JSON.stringify(response.json().metadata.rows)}`);
  console.log(await app.get(AuditBuffer).flushOn('n1'));
});
