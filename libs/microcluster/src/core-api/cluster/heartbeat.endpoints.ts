/**
 * Starts a heartbeat round on the leader's control socket, or receives the leader's heartbeat (protocol.md,
 * "Heartbeats").
 */
import { Injectable } from '@nestjs/common';
import type { HeartbeatSender } from '../../cluster/heartbeat/decide-receive.js';
import { HeartbeatService } from '../../cluster/heartbeat/heartbeat-service.js';
import { Daemon } from '../../cluster/member/daemon.js';
import { UNIX_LISTENER } from '../../http/access/listener-names.js';
import type { RequestContext } from '../../http/access/request-context.js';
import { CoreRoute, type CoreRequest } from '../../http/core-router/core-route.js';
import { parseValue } from '../../protocol/parse-body.js';
import { heartbeatInfoSchema } from '../../protocol/schemas.js';

@Injectable()
export class HeartbeatEndpoints {
  constructor(
    private readonly heartbeats: HeartbeatService,
    private readonly daemon: Daemon,
  ) {}

  @CoreRoute('POST', '/core/internal/heartbeat', {
    doc: { summary: "Receive the leader's heartbeat", body: heartbeatInfoSchema },
  })
  async receive({ body, context }: CoreRequest): Promise<void> {
    const info = parseValue(heartbeatInfoSchema, body, 'HeartbeatInfo');
    await this.heartbeats.handle(info, senderOf(context), this.daemon.signal);
  }
}

function senderOf({ listener, peer }: RequestContext): HeartbeatSender {
  if (listener === UNIX_LISTENER) {
    return { kind: 'local' };
  }
  return peer === undefined ? { kind: 'untrusted' } : { kind: 'member', name: peer.name };
}
