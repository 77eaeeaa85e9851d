/** Broadcasts a message to all other members, and streams their responses over a WebSocket. */
import { SubscribeMessage, WebSocketGateway, type WsResponse } from '@nestjs/websockets';
import { CoreApi, ProxyTarget, ServeUnix } from '@microcluster/nest';
import { Observable } from 'rxjs';
import { EXTENDED_PATH, ExtendedService } from './extended.service.js';

@CoreApi()
@ServeUnix()
@ProxyTarget()
@WebSocketGateway({ path: `/${EXTENDED_PATH}` })
export class ExtendedGateway {
  constructor(private readonly extended: ExtendedService) {}

  /** @returns an `answer` event for each other member, followed by `done`, or by `failed` with the reason */
  @SubscribeMessage('ask')
  broadcast(): Observable<WsResponse<string>> {
    return new Observable((client) => {
      const stream = async () => {
        try {
          await this.extended.broadcast((data) => client.next({ event: 'answer', data }));
          client.next({ event: 'done', data: '' });
        } catch (error) {
          const data = error instanceof Error ? error.message : String(error);
          client.next({ event: 'failed', data });
        }
        client.complete();
      };
      void stream();
    });
  }
}
