/** `@microcluster/nest/internal/keepalived`: for `@microcluster/cli`. It can change in any release. */
export { keepalivedConfig } from '../operations/virtual-address/keepalived-config.js';
