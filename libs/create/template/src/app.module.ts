import { ConsoleModule } from '@microcluster/console';
import { MicroclusterModule } from '@microcluster/nest';
import { ClusterScheduleModule } from '@microcluster/services/schedule';
import { Module, StandardSchemaValidationPipe } from '@nestjs/common';
import { APP_PIPE } from '@nestjs/core';
import { migrations } from './migrations/index.js';
import { Note } from './notes/note.entity.js';
import { NotesModule } from './notes/notes.module.js';
import { version } from './version.js';

@Module({
  imports: [
    // Replaces TypeOrmModule.forRoot(). Every member has a copy of the database.
    MicroclusterModule.forRoot({
      version,
      entities: [Note],
      migrations,
      servers: {
        // Serves the controllers to any client, over plain HTTP and without authentication.
        web: {
          public: true,
          tls: false,
          serverConfig: { address: process.env['HTTP_ADDRESS'] || '0.0.0.0:3000' },
        },
      },
    }),
    // The web console. Outside `npm run dev`, it is off until you set MICROCLUSTER_MANAGEMENT_ADDRESS.
    ConsoleModule.forRoot({ title: '__name__', command: '__name__ctl' }),
    ClusterScheduleModule.forRoot(),
    NotesModule,
  ],
  providers: [{ provide: APP_PIPE, useValue: new StandardSchemaValidationPipe() }],
})
export class AppModule {}
