/** A daemon with the classes of "Run long operations". */
import { Module } from '@nestjs/common';
import { MicroclusterModule, runDaemon } from '@microcluster/nest';
import { ClusterQueueModule } from '@microcluster/services/queue';
import { DiagnosticsController } from './dist/diagnostics.controller.js';
import { DiskFormatter, DisksController } from './dist/disks.js';
import { SetupController } from './dist/setup.controller.js';

const hooks = {
  preJoin(_context, { disk }) {
    if (disk === 'broken') throw new Error('The disk is broken');
  },
};

class ApplicationModule {}
Module({
  imports: [
    MicroclusterModule.forRoot({
      version: '1.0.0',
      preInitListenAddress: process.env.PRE_INIT,
      hooks,
    }),
    ClusterQueueModule.forRoot(),
  ],
  controllers: [DisksController, DiagnosticsController, SetupController],
  providers: [DiskFormatter],
})(ApplicationModule);

await runDaemon(ApplicationModule, { flags: true });
