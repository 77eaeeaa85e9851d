/** The daemon's status: `GET /core/1.0` and `/core/1.0/ready` (protocol.md, "Endpoints"). */
import { Inject, Injectable } from '@nestjs/common';
import { Daemon } from '../cluster/member/daemon.js';
import { SchemaGate } from '../cluster/upgrade/schema-gate.js';
import { MicroclusterError } from '../errors/microcluster-error.js';
import { CoreRoute } from '../http/core-routes/core-route.js';
import { encodeValue } from '../protocol/parse-body.js';
import { serverSchema } from '../protocol/schemas.js';
import { type ParsedDaemonArgs, DAEMON_ARGS } from '../settings/parse-daemon-args.js';
import { MemberIdentity } from '../state/member-identity.js';

@Injectable()
export class ServerEndpoints {
  constructor(
    @Inject(DAEMON_ARGS) private readonly args: ParsedDaemonArgs,
    private readonly daemon: Daemon,
    private readonly identity: MemberIdentity,
    private readonly schema: SchemaGate,
  ) {}

  @CoreRoute('GET', '/core/1.0', {
    allowedBeforeInit: true,
    allowUntrusted: true,
    doc: {
      summary: 'Show the name, address, version and extensions of this member',
      reply: serverSchema,
    },
  })
  info(): unknown {
    return encodeValue(serverSchema, {
      name: this.identity.name,
      address: this.identity.address,
      version: this.args.version,
      ready: this.daemon.databaseStatus().open,
      extensions: [...this.schema.extensions],
    });
  }

  @CoreRoute('GET', '/core/1.0/ready', {
    allowedBeforeInit: true,
    doc: { summary: 'Respond with 200 once this member has finished starting' },
  })
  ready(): void {
    if (!this.daemon.isReady) {
      throw new MicroclusterError('NOT_READY', {});
    }
  }
}
