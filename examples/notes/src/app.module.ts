/** The root module: the entities, the migrations, and the listener that serves each controller. */
import { Module } from '@nestjs/common';
import { TypeOrmModule } from '@nestjs/typeorm';
import { MicroclusterModule } from '@microcluster/nest';
import { CreateNotes1700000000000 } from './notes/create-notes.migration.js';
import { Note } from './notes/note.entity.js';
import { NotesController } from './notes/notes.controller.js';
import { ReportsController } from './reports/reports.controller.js';
import { ClusterHistory } from './setup/cluster-history.js';
import { SetupController } from './setup/setup.controller.js';

@Module({
  imports: [
    // The state directory comes from the environment variable STATE_DIR.
    MicroclusterModule.forRoot({
      version: '1.0.0',
      entities: [Note],
      migrations: [CreateNotes1700000000000],
      apiExtensions: ['notes'],
      servers: {
        // `resources` assigns a controller to a server. The other two controllers use decorators instead.
        reports: {
          serverConfig: { address: process.env['REPORTS_ADDRESS'] ?? '127.0.0.1:8000' },
          dedicatedCertificate: true,
          drainConnectionsTimeout: 5_000,
          resources: [ReportsController],
        },
      },
    }),
    TypeOrmModule.forFeature([Note]),
  ],
  controllers: [NotesController, SetupController, ReportsController],
  providers: [ClusterHistory],
})
export class AppModule {}
