/** A daemon with the compiled interceptor of the guide. The header `X-User` stands in for a login. */
import { MicroclusterModule, runDaemon } from '@microcluster/nest';
import {
  Body,
  ConflictException,
  Controller,
  Inject,
  Module,
  Post,
  UseInterceptors,
} from '@nestjs/common';
import { APP_GUARD } from '@nestjs/core';
import { DataSource } from 'typeorm';
import { createIdempotencyKeys, IdempotencyInterceptor } from './dist/idempotency.interceptor.js';

class NotesController {
  constructor(dataSource) {
    this.dataSource = dataSource;
  }

  async create({ text, action }) {
    const [note] = await this.dataSource.query('INSERT INTO notes (text) VALUES (?) RETURNING *', [
      text,
    ]);
    if (action === 'fail') throw new ConflictException();
    if (action === process.env.NAME) process.kill(process.pid, 'SIGKILL');
    return action === 'nothing' ? undefined : note;
  }
}

const { prototype } = NotesController;
Post()(prototype, 'create', Object.getOwnPropertyDescriptor(prototype, 'create'));
Body()(prototype, 'create', 0);
Inject(DataSource)(NotesController, undefined, 0);
UseInterceptors(IdempotencyInterceptor)(NotesController);
Controller('notes')(NotesController);

function canActivate(context) {
  const request = context.switchToHttp().getRequest();
  if (request.headers['x-user']) request.user = JSON.parse(request.headers['x-user']);
  return true;
}

/** Kills the daemon after the commit, before it has sent the response. */
function configure(app) {
  app
    .getHttpAdapter()
    .getInstance()
    .addHook('onSend', async (request) => {
      if (request.body?.action === `${process.env.NAME} after the commit`)
        process.kill(process.pid, 'SIGKILL');
    });
}

class ApplicationModule {}
Module({
  imports: [
    MicroclusterModule.forRoot({
      version: '1.0.0',
      migrations: [
        (sql) => sql.execute('CREATE TABLE notes (id INTEGER PRIMARY KEY, text TEXT)'),
        createIdempotencyKeys,
      ],
      servers: {
        web: { public: true, tls: false, serverConfig: { address: process.env.HTTP_ADDRESS } },
      },
    }),
  ],
  controllers: [NotesController],
  providers: [{ provide: APP_GUARD, useValue: { canActivate } }],
})(ApplicationModule);

await runDaemon(ApplicationModule, { flags: true, configure });
