/** `@microcluster/services/files`: files in the replicated database. */
export type {
  ClusterFilesOptions,
  GetFileOptions,
  ListFilesOptions,
  PutFileOptions,
} from './file-options.js';
export { FileStore, type FileContent, type StoredFile } from './file-store.js';
export type { FileInfo, FileUsage } from './file-table.js';
export { ClusterFilesModule } from './files.module.js';
export { serveFile, type ServeFileOptions } from './serve-file.js';
export { isServiceError, ServiceError } from '../common/service-error.js';
