/**
 * `@microcluster/nest/internal/sql`: reads an operator's script, for `@microcluster/cli`. It can change in any release.
 * It loads the database client.
 */
export { printsRows } from '../database/sql/script-statements.js';
