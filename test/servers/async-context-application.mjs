/** An application with a route for each feature that needs the asynchronous context, and one that needs none. */
import { Controller, Get, Inject, Module } from '@nestjs/common';
import { Consistency, CoreApi, MicroclusterModule, ServeUnix, runDaemon } from '@microcluster/nest';
import { DataSource, EntitySchema } from 'typeorm';

const Note = new EntitySchema({
  name: 'note',
  columns: {
    id: { type: 'integer', primary: true, generated: true },
    tags: { type: 'simple-json' },
  },
});

class CreateNotes1700000000000 {
  async up(runner) {
    await runner.query('CREATE TABLE note (id INTEGER PRIMARY KEY, tags TEXT NOT NULL)');
  }
}

let onHeartbeat = () => undefined;

class Features {
  constructor(dataSource) {
    this.dataSource = dataSource;
  }

  async onModuleInit() {
    await this.save();
  }

  plain() {}

  save() {
    return this.dataSource.manager.save(Note, { tags: [] });
  }

  transaction() {
    return this.dataSource.transaction(() => this.save());
  }

  rollback() {
    return this.dataSource
      .transaction((manager) => manager.query('invalid'))
      .catch(() => undefined);
  }

  consistency() {
    return this.dataSource.manager.find(Note);
  }

  heartbeat() {
    return new Promise((resolve) => {
      onHeartbeat = resolve;
    });
  }

  async subscriber() {
    this.dataSource.subscribers.push({
      async afterLoad() {},
      afterInsert: () => this.consistency(),
    });
    await this.save();
    await this.transaction();
    // TypeORM's SQLite drivers let an application omit `release()`.
    await this.dataSource.createQueryRunner().manager.find(Note);
    await this.heartbeat();
  }

  endlessScope() {
    void this.dataSource.withOptions({ deadlineMs: 1 }, () => new Promise(() => undefined));
  }
}
Controller()(Features);
Inject(DataSource)(Features, undefined, 0);
for (const [name, method] of Object.entries(Object.getOwnPropertyDescriptors(Features.prototype))) {
  if (name !== 'constructor') Get(name)(Features.prototype, name, method);
  if (name === 'consistency') Consistency('linearizable')(Features.prototype, name, method);
}
CoreApi()(Features);
ServeUnix()(Features);

class AppModule {}
const cluster = MicroclusterModule.forRoot({
  version: '1.0.0',
  entities: [Note],
  migrations: [CreateNotes1700000000000],
  hooks: { heartbeat: () => onHeartbeat() },
});
Module({ imports: [cluster], controllers: [Features] })(AppModule);

await runDaemon(AppModule, { flags: true });
