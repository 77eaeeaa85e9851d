import type { INestApplicationContext } from '@nestjs/common';
import { IoAdapter } from '@nestjs/platform-socket.io';
import type { Server, ServerOptions } from 'socket.io';
import { ServiceError } from '../common/service-error.js';
import { ClusterSocketIo } from './cluster-socket-io.js';

/** The arguments after the application. They depend on the version of Nest, which does not export their type. */
type IoAdapterArguments =
  ConstructorParameters<typeof IoAdapter> extends [unknown?, ...infer Rest] ? Rest : [];

/**
 * Nest's Socket.IO adapter, with broadcasts and rooms that span all members.
 *
 * @example
 * app.useWebSocketAdapter(new ClusterIoAdapter(app));
 */
export class ClusterIoAdapter extends IoAdapter {
  private readonly cluster: ClusterSocketIo;

  /**
   * @param options the options of `IoAdapter`
   * @throws ServiceError `MISUSE` if the application does not import `ClusterSocketIoModule`
   */
  constructor(app: INestApplicationContext, ...options: IoAdapterArguments) {
    super(app, ...options);
    try {
      this.cluster = app.get(ClusterSocketIo, { strict: false });
    } catch (cause) {
      throw new ServiceError(
        'MISUSE',
        'ClusterIoAdapter needs ClusterSocketIoModule.forRoot() in the imports of a module',
        cause,
      );
    }
  }

  override createIOServer(port: number | undefined, options?: ServerOptions): Server {
    const server: Server = super.createIOServer(port, options);
    this.cluster.attach(server, `${port ?? 0}${server.path()}`);
    return server;
  }
}
