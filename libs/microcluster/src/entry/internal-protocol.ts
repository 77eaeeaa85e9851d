/**
 * `@microcluster/nest/internal/protocol`: the schemas of the Core API, for `@microcluster/cli`. It can change in any
 * release. It loads Zod, which `@microcluster/nest/client` must not.
 */
export { explainMissingRoute } from '../client/missing-route.js';
export * from '../protocol/audit.js';
export * from '../protocol/commands.js';
export * from '../protocol/credentials.js';
export { rawFields } from '../protocol/go-object.js';
export * from '../protocol/running-hooks.js';
export * from '../protocol/schemas.js';
export * from '../protocol/rebuild.js';
export * from '../protocol/reset.js';
export * from '../protocol/setup.js';
export * from '../protocol/sql-stream.js';
export * from '../protocol/updates.js';
export * from '../protocol/users.js';
export * from '../protocol/virtual-address.js';
