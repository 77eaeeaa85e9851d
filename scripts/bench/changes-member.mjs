/** A member with a watch on the table `watched`, and a reconciler on each table in `sizes`. */
import { Module } from '@nestjs/common';
import { ClusterState, MicroclusterModule, runDaemon } from '@microcluster/nest';
import {
  ChangeFeed,
  ClusterChangesModule,
  Reconcile,
  watchTable,
} from '@microcluster/services/changes';
import { DataSource, EntitySchema } from 'typeorm';
import { randomRow, underLoad } from './load.mjs';
import { now } from './queue-load.mjs';
import { serveCalls } from './remote-calls.mjs';

const { stateDir, sizes, concurrency = 200 } = JSON.parse(process.argv[2]);
const TABLES = { unwatched: 0, watched: 0, ...sizes };
const columns = {
  id: { type: 'integer', primary: true, generated: 'increment' },
  text: { type: 'text', nullable: true },
};

async function createTables(sql) {
  for (const [name, rows] of Object.entries(TABLES)) {
    await sql.execute(`CREATE TABLE ${name} (id INTEGER PRIMARY KEY AUTOINCREMENT, text TEXT)`);
    await sql.execute(`WITH RECURSIVE n (id) AS (SELECT 1 UNION ALL SELECT id + 1 FROM n LIMIT ${rows})
      INSERT INTO ${name} (id) SELECT id FROM n`);
  }
}

/** When this member has noticed each change, while the parent records them. */
let noticed;
const notice = () => void noticed?.push(now());

class Reconcilers {}
for (const name of Object.keys(sizes)) {
  Reconcilers.prototype[name] = notice;
  Reconcile(name, { concurrency })(Reconcilers.prototype, name);
}

class ApplicationModule {}
Module({
  imports: [
    MicroclusterModule.forRoot({
      stateDir,
      version: '1.0.0',
      entities: Object.keys(TABLES).map((name) => new EntitySchema({ name, columns })),
      migrations: [createTables, ...['watched', ...Object.keys(sizes)].map((it) => watchTable(it))],
    }),
    ClusterChangesModule.forRoot(),
  ],
  providers: [Reconcilers],
})(ApplicationModule);

let app;
await runDaemon(ApplicationModule, { logger: ['error'], configure: (it) => void (app = it) });
const database = app.get(DataSource);

serveCalls({
  isLeader: () => app.get(ClusterState).isLeader(),
  query: (sql) => database.query(sql),
  async watch() {
    const batches = app.get(ChangeFeed).watch('watched');
    await batches.next();
    void (async () => {
      for await (const _batch of batches) notice();
    })();
  },
  /** @returns when the write has begun */
  async change(table) {
    const began = now();
    await database.query(`REPLACE INTO ${table} VALUES (1, ?)`, [randomRow()[1]]);
    return began;
  },
  record: () => void (noticed = []),
  takeNoticed: () => noticed.splice(0),
  save(table, load) {
    noticed = undefined;
    const repository = database.getRepository(table);
    return underLoad({ ...load, operation: () => repository.save({ text: randomRow()[1] }) });
  },
});
