import {
  expand,
  MicroclusterModule,
  RunsOnWitness,
  type AsyncModuleOptions,
} from '@microcluster/nest';
import { Module, type DynamicModule } from '@nestjs/common';
import { ServicesCommonModule } from '../common/common.module.js';
import { ServiceModule } from '../common/service-module.js';
import { FILES_SETTINGS, filesSettingsSchema, type ClusterFilesOptions } from './file-options.js';
import { FileStore } from './file-store.js';
import { createFiles, createFileUsage, FileTable } from './file-table.js';
import { FilesOperations } from './files.operations.js';

/** Provides `FileStore` to all modules. */
@RunsOnWitness()
@Module({})
export class ClusterFilesModule {
  static forRoot(options: ClusterFilesOptions = {}): DynamicModule {
    return MODULE.forRoot(options);
  }

  /** Like {@link forRoot}, but a factory creates the options when the application starts. */
  static forRootAsync(options: AsyncModuleOptions<ClusterFilesOptions>): DynamicModule {
    return MODULE.forRootAsync(options);
  }
}

const MODULE = new ServiceModule<ClusterFilesOptions>({
  name: 'ClusterFilesModule',
  token: FILES_SETTINGS,
  schema: filesSettingsSchema,
  create: () => ({
    module: ClusterFilesModule,
    global: true,
    imports: [
      ServicesCommonModule,
      MicroclusterModule.forFeature({ name: 'files', migrations: [createFiles] }),
      // Use a feature of its own. A second migration of `files` would make an upgraded member wait for version 0.1.
      MicroclusterModule.forFeature({
        name: 'files-usage',
        migrations: [expand(createFileUsage)],
      }),
    ],
    providers: [FileTable, FileStore, FilesOperations],
    exports: [FileStore],
  }),
});
