/** For `@microcluster/cli`, which does not depend on `@microcluster/dqlite`. */
export { loadOnDemand } from '@microcluster/dqlite/internal/stat-buffer';
