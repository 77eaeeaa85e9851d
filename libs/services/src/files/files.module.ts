import { expand, MicroclusterModule, RunsOnWitness } from '@microcluster/nest';
import { Module, type DynamicModule } from '@nestjs/common';
import { ServicesCommonModule } from '../common/common.module.js';
import { parse } from '../common/validation.js';
import { FILES_SETTINGS, filesSettingsSchema, type ClusterFilesOptions } from './file-options.js';
import { FileStore } from './file-store.js';
import { createFiles, createFileUsage, FileTable } from './file-table.js';
import { FilesOperations } from './files.operations.js';

/** Provides `FileStore` to all modules. */
@RunsOnWitness()
@Module({})
export class ClusterFilesModule {
  static forRoot(options: ClusterFilesOptions = {}): DynamicModule {
    const settings = parse(filesSettingsSchema, options, 'options of ClusterFilesModule');
    return {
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
      providers: [
        { provide: FILES_SETTINGS, useValue: settings },
        FileTable,
        FileStore,
        FilesOperations,
      ],
      exports: [FileStore],
    };
  }
}
