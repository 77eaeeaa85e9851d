/** A single-member daemon with the most users and API tokens that a cluster can have. */
import { join } from 'node:path';
import { Controller, Get, Inject, Module } from '@nestjs/common';
import { MicroclusterModule, RequireScope, runDaemon } from '@microcluster/nest';
import { MicroclusterClient } from '@microcluster/nest/client';
import { DataSource } from 'typeorm';
import { item } from './http-item.mjs';

const { stateDir, core, web } = JSON.parse(process.argv[2]);

class ItemController {
  constructor(dataSource) {
    this.dataSource = dataSource;
  }
  async withQuery() {
    const [row] = await this.dataSource.query('SELECT * FROM items WHERE id = ?', [17]);
    return { ...item(), ...row };
  }
  withToken() {
    return item();
  }
}
const { prototype } = ItemController;
const decorate = (method, ...decorators) =>
  Reflect.decorate(
    decorators,
    prototype,
    method,
    Object.getOwnPropertyDescriptor(prototype, method),
  );
decorate('withQuery', Get('query'));
decorate('withToken', Get('token'), RequireScope('jobs:read'));
Inject(DataSource)(ItemController, undefined, 0);
Controller()(ItemController);

class ApplicationModule {}
Module({
  imports: [
    MicroclusterModule.forRoot({
      stateDir,
      version: '1.0.0',
      management: { users: true },
      migrations: [
        (sql) =>
          sql.execute('CREATE TABLE items (id INTEGER PRIMARY KEY, name TEXT, price INTEGER)'),
        (sql) => sql.execute("INSERT INTO items VALUES (17, 'An oak chair', 120)"),
      ],
      servers: { web: { public: true, serverConfig: { address: web } } },
    }),
  ],
  controllers: [ItemController],
})(ApplicationModule);

process.once('disconnect', () => process.kill(process.pid, 'SIGTERM'));
let app;
await runDaemon(ApplicationModule, {
  logger: ['error'],
  configure: (created) => void (app = created),
});
const client = new MicroclusterClient({ socketPath: join(stateDir, 'control.socket') });
await client.control({ bootstrap: true, name: 'bench', address: core, join_token: '', config: {} });
await client.ready();
const create = (kind, fields) =>
  client.request('POST', `/core/1.0/${kind}`, {
    body: { name: 'first', scopes: ['viewer'], ...fields },
  });
await create('users', { password: 'correct horse battery' });
const { token } = await create('api-tokens');
await client.close();

/** Copies the first row, because hashing 1,000 passwords would take minutes. */
const copy = (table, columns) =>
  app.get(DataSource).query(`
    WITH RECURSIVE copies(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM copies WHERE n < 999)
    INSERT INTO ${table} (id, name, scopes, created_at, created_by, ${Object.keys(columns)})
    SELECT lower(hex(randomblob(8))), 'copy-' || n, scopes, created_at, created_by, ${Object.values(columns)}
    FROM copies, ${table} WHERE name = 'first'`);
await copy('core_api_tokens', { hash: 'lower(hex(randomblob(32)))' });
await copy('core_management_users', { password_hash: 'password_hash', password_id: 'password_id' });
process.send(token);
