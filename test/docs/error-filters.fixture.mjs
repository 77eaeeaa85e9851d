/** A daemon with a public server. With `FILTERS`, it has the compiled exception filters of the guide. */
import { MicroclusterModule, runDaemon } from '@microcluster/nest';
import { Controller, Inject, Module, Post, Query } from '@nestjs/common';
import { APP_FILTER } from '@nestjs/core';
import { DataSource } from 'typeorm';
import { DuplicateFilter } from './dist/duplicate.filter.js';
import { ReportingFilter } from './dist/reporting.filter.js';

class ZonesController {
  constructor(dataSource) {
    this.dataSource = dataSource;
  }

  async create({ id, name = null }) {
    await this.dataSource.query('INSERT INTO zones VALUES (?, ?)', [id, name]);
  }
}

const { prototype } = ZonesController;
Post()(prototype, 'create', Object.getOwnPropertyDescriptor(prototype, 'create'));
Query()(prototype, 'create', 0);
Inject(DataSource)(ZonesController, undefined, 0);
Controller('zones')(ZonesController);

const filters = process.env.FILTERS ? [ReportingFilter, DuplicateFilter] : [];

class ApplicationModule {}
Module({
  imports: [
    MicroclusterModule.forRoot({
      version: '1.0.0',
      migrations: [
        (sql) =>
          sql.execute('CREATE TABLE zones (id INTEGER PRIMARY KEY, name TEXT NOT NULL UNIQUE)'),
      ],
      servers: {
        web: { public: true, tls: false, serverConfig: { address: process.env.HTTP_ADDRESS } },
      },
    }),
  ],
  controllers: [ZonesController],
  providers: filters.map((useClass) => ({ provide: APP_FILTER, useClass })),
})(ApplicationModule);

await runDaemon(ApplicationModule, { flags: true });
