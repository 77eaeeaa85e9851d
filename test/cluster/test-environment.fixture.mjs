/** A member started by `runDaemon` that attempts test-only operations and prints the results as JSON. */
import { once } from 'node:events';
import { Module } from '@nestjs/common';
import { DataSource } from 'typeorm';
import { MicroclusterModule, runDaemon } from '@microcluster/nest';
import { Microcluster } from '@microcluster/nest/client';

const [stateDir, address] = process.argv.slice(2);
const migrations = [async (db) => void (await db.execute('CREATE TABLE notes (text)'))];

class AppModule {}
Module({
  imports: [MicroclusterModule.forRoot({ version: '1', stateDir, engine: 'sqlite', migrations })],
})(AppModule);

let app;
await runDaemon(AppModule, { logger: false, configure: (created) => void (app = created) });
await new Microcluster(stateDir).newCluster('c1', address);

const dataSource = app.get(DataSource);
const outcomeOf = (call) =>
  call.then(
    () => 'done',
    (error) => error.code,
  );
const server = app.getHttpServer().listen(0, '127.0.0.1');
await once(server, 'listening');
const dump = await fetch(`http://127.0.0.1:${server.address().port}/core/internal/sql`);

const results = {
  dump: dump.status,
  synchronize: await outcomeOf(dataSource.synchronize()),
  dropDatabase: await outcomeOf(dataSource.dropDatabase()),
  query: await outcomeOf(dataSource.query('SELECT * FROM notes')),
};
process.stdout.write(JSON.stringify(results), () => process.kill(process.pid, 'SIGTERM'));
