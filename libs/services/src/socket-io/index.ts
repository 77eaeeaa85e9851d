/** `@microcluster/services/socket.io`: Socket.IO broadcasts and rooms across all members. */
export { ClusterIoAdapter } from './cluster-io-adapter.js';
export { ClusterSocketIo } from './cluster-socket-io.js';
export { ClusterSocketIoModule } from './socket-io.module.js';
