import { ConsoleModule } from '@microcluster/console';
import { MicroclusterModule, type DaemonArgs } from '@microcluster/nest';
import { ClusterScheduleModule } from '@microcluster/services/schedule';
import { Module, StandardSchemaValidationPipe } from '@nestjs/common';
import { APP_PIPE } from '@nestjs/core';
import { MemberController } from './member.controller.js';
import { migrations } from './migrations/index.js';
import { Note } from './notes/note.entity.js';
import { NotesModule } from './notes/notes.module.js';
import { version } from './version.js';

const daemonArgs: DaemonArgs = {
  version,
  entities: [Note],
  migrations,
  servers: {
    // Serves the ordinary controllers to any client, over plain HTTP. Protect them with @RequireScope().
    web: {
      public: true,
      tls: false,
      // Under overload, reject the requests whose writes would wait longer, and serve the others.
      maxWriteWaitMs: 2_000,
      serverConfig: { address: process.env['HTTP_ADDRESS'] || '0.0.0.0:3000' },
    },
  },
};

@Module({
  imports: [
    // Replaces TypeOrmModule.forRoot(), and makes the application a cluster member.
    MicroclusterModule.forRoot(daemonArgs),
    // The web console. Outside `npm run dev`, it is off until you set MICROCLUSTER_MANAGEMENT_ADDRESS.
    ConsoleModule.forRoot({ title: '__name__' }),
    ClusterScheduleModule.forRoot(),
    NotesModule,
  ],
  controllers: [MemberController],
  providers: [{ provide: APP_PIPE, useValue: new StandardSchemaValidationPipe() }],
})
export class AppModule {}
