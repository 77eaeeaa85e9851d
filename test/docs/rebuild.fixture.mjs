/** An appliance with a file for each volume. It logs its deletions and its `@OnChange()` runs to `work.log`. */
import { appendFile, readdir, rm, writeFile } from 'node:fs/promises';
import { ClusterState, MicroclusterModule, runDaemon } from '@microcluster/nest';
import {
  ClusterChangesModule,
  ExternalKeys,
  OnChange,
  Reconcile,
  watchTable,
} from '@microcluster/services/changes';
import { ClusterLocksModule, Singleton } from '@microcluster/services/locks';
import { Inject, Module } from '@nestjs/common';
import { DataSource, EntitySchema } from 'typeorm';

const Volume = new EntitySchema({
  name: 'volumes',
  columns: { name: { type: 'text', primary: true } },
});
const createVolumes = (sql) => sql.execute('CREATE TABLE volumes (name text PRIMARY KEY NOT NULL)');
const log = (line) => appendFile('work.log', `${line}\n`);

class Appliance {
  async sync({ key }) {
    const file = `volumes/${key.name}`;
    if (await this.database.manager.existsBy(Volume, key)) return appendFile(file, '');
    await log(`delete ${key.name}`);
    return rm(file, { force: true });
  }

  async list() {
    return (await readdir('volumes')).map((name) => ({ name }));
  }

  async render() {
    await log(`render ${await this.database.manager.count(Volume)} on ${this.cluster.name}`);
  }

  async poll({ fencingToken }) {
    await writeFile('token', String(fencingToken));
  }
}

const decorators = {
  sync: Reconcile(Volume),
  list: ExternalKeys(Volume),
  render: OnChange([Volume]),
  poll: Singleton(),
};
for (const [name, decorate] of Object.entries(decorators))
  decorate(Appliance.prototype, name, Object.getOwnPropertyDescriptor(Appliance.prototype, name));
Inject(DataSource)(Appliance.prototype, 'database');
Inject(ClusterState)(Appliance.prototype, 'cluster');

class AppModule {}
Module({
  imports: [
    MicroclusterModule.forRoot({
      version: '1.0.0',
      entities: [Volume],
      migrations: [createVolumes, watchTable('volumes')],
    }),
    ClusterChangesModule.forRoot(),
    ClusterLocksModule.forRoot(),
  ],
  providers: [Appliance],
})(AppModule);
await runDaemon(AppModule, { flags: true });
