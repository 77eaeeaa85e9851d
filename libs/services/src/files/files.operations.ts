/** The file store's doctor check and metrics. */
import { DoctorCheck, type CheckFinding } from '@microcluster/nest';
import { Inject, Injectable } from '@nestjs/common';
import { diagnostic } from '../common/service-database.js';
import { ServiceMetrics } from '../common/service-metrics.js';
import { FILES_SETTINGS, type FilesSettings } from './file-options.js';
import { FileStore } from './file-store.js';

const NEARLY_FULL = 0.9;

@Injectable()
export class FilesOperations {
  constructor(
    @Inject(FILES_SETTINGS) private readonly settings: FilesSettings,
    private readonly files: FileStore,
    metrics: ServiceMetrics,
  ) {
    metrics.databaseGauge(
      { name: 'microcluster_files_stored', help: 'The number of stored files.' },
      async () => [[{}, (await files.usage()).files]],
    );
    metrics.databaseGauge(
      { name: 'microcluster_files_bytes', help: 'The size of all stored files.' },
      async () => [[{}, (await files.usage()).bytes]],
    );
    metrics.gauge(
      { name: 'microcluster_files_limit_bytes', help: 'The size limit of all files together.' },
      () => [[{}, settings.maxTotalBytes]],
    );
  }

  @DoctorCheck('files')
  async check(): Promise<CheckFinding[]> {
    const { maxTotalBytes } = this.settings;
    const { bytes } = await diagnostic(() => this.files.usage());
    if (bytes < NEARLY_FULL * maxTotalBytes) return [];
    return [
      {
        severity: 'warning',
        scope: 'cluster',
        problem: `The file store is ${Math.floor((100 * bytes) / maxTotalBytes)}% full (${bytes} of ${maxTotalBytes} bytes)`,
        summary: 'The file store is nearly full',
        repair: 'Delete files, or raise maxTotalBytes if every member has the memory for it',
        console: null,
      },
    ];
  }
}
