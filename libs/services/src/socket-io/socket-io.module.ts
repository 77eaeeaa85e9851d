import { RunsOnWitness } from '@microcluster/nest';
import { Module, type DynamicModule } from '@nestjs/common';
import { ServicesCommonModule } from '../common/common.module.js';
import { ClusterSocketIo } from './cluster-socket-io.js';

/** Provides what `ClusterIoAdapter` needs. */
@RunsOnWitness()
@Module({})
export class ClusterSocketIoModule {
  static forRoot(): DynamicModule {
    return {
      module: ClusterSocketIoModule,
      global: true,
      imports: [ServicesCommonModule],
      providers: [ClusterSocketIo],
      exports: [ClusterSocketIo],
    };
  }
}
