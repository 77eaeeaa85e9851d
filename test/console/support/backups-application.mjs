#!/usr/bin/env node
/**
 * An appliance with the setup page and a reconciler. The reconciler keeps a file for each row of `devices` in the folder
 * `TEST_DEVICES`, which outlasts the cluster, and deletes the files that have no row. It logs each run in `TEST_DEVICES.log`.
 */
import { appendFile, readdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Inject, Module } from '@nestjs/common';
import { ConsoleModule } from '@microcluster/console';
import { MicroclusterModule, runDaemon } from '@microcluster/nest';
import {
  ClusterChangesModule,
  ExternalKeys,
  Reconcile,
  watchTable,
} from '@microcluster/services/changes';
import { DataSource, EntitySchema } from 'typeorm';

const FOLDER = process.env['TEST_DEVICES'];

const Device = new EntitySchema({
  name: 'Device',
  tableName: 'devices',
  columns: { id: { type: 'text', primary: true } },
});

class Devices {
  constructor(database) {
    this.database = database;
  }

  async sync({ key }) {
    const exists = await this.database.manager.existsBy(Device, key);
    const file = join(FOLDER, key.id);
    await (exists ? writeFile(file, '') : rm(file, { force: true }));
    await appendFile(`${FOLDER}.log`, `${exists ? 'wrote' : 'deleted'} ${key.id}\n`);
  }

  async list() {
    return (await readdir(FOLDER)).map((id) => ({ id }));
  }
}

for (const [name, decorator] of Object.entries({
  sync: Reconcile(Device),
  list: ExternalKeys(Device),
})) {
  decorator(Devices.prototype, name, Object.getOwnPropertyDescriptor(Devices.prototype, name));
}
Inject(DataSource)(Devices, undefined, 0);

class ApplicationModule {}
Module({
  imports: [
    MicroclusterModule.forRoot({
      version: '1.0.0',
      entities: [Device],
      migrations: [
        (sql) => sql.execute('CREATE TABLE devices (id text PRIMARY KEY NOT NULL)'),
        watchTable('devices'),
      ],
    }),
    ClusterChangesModule.forRoot(),
    ConsoleModule.forRoot({ users: true, setup: true }),
  ],
  providers: [Devices],
})(ApplicationModule);

await runDaemon(ApplicationModule, { flags: true });
