/** The daemon's status: `GET /core/1.0` and `/core/1.0/ready` (protocol.md, "Endpoints"). */
import { Inject, Injectable } from '@nestjs/common';
import { FormationStatus } from '../../cluster/formation/formation-status.js';
import { HOST_NAMES_PATH } from '../../cluster/join/host-names.js';
import { Daemon } from '../../cluster/member/daemon.js';
import { Rebuild } from '../../cluster/records/rebuild.js';
import { UpgradeCoordinator } from '../../cluster/upgrade/upgrade-coordinator.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { specificError } from '../../errors/specific-error.js';
import { CLUSTER_LISTENERS, UNIX_LISTENER } from '../../http/access/listener-names.js';
import { CoreRoute, type CoreRequest } from '../../http/core-router/core-route.js';
import { encodeValue } from '../../protocol/parse-body.js';
import { serverSchema } from '../../protocol/schemas.js';
import { type ParsedDaemonArgs, DAEMON_ARGS } from '../../settings/parse-daemon-args.js';
import { MemberIdentity } from '../../state/member-identity.js';

@Injectable()
export class ServerEndpoints {
  constructor(
    @Inject(DAEMON_ARGS) private readonly args: ParsedDaemonArgs,
    private readonly daemon: Daemon,
    private readonly identity: MemberIdentity,
    private readonly upgrades: UpgradeCoordinator,
    private readonly formation: FormationStatus,
    private readonly rebuild: Rebuild,
  ) {}

  @CoreRoute('GET', '/core/1.0', {
    scope: 'authenticated',
    listeners: CLUSTER_LISTENERS,
    allowedBeforeInit: true,
    allowUntrusted: true,
    doc: {
      summary: 'Show the name, address, version and extensions of this member',
      reply: serverSchema,
    },
  })
  info() {
    return encodeValue(serverSchema, {
      name: this.identity.name,
      address: this.identity.address,
      version: this.args.version,
      ready: this.daemon.databaseStatus().open,
      extensions: [...this.upgrades.extensions],
    });
  }

  @CoreRoute('GET', '/core/1.0/ready', {
    scope: 'authenticated',
    listeners: CLUSTER_LISTENERS,
    allowedBeforeInit: true,
    doc: { summary: 'Respond with 200 once this member has finished starting' },
  })
  async ready({ context }: CoreRequest): Promise<void> {
    const { waiting } = this.formation;
    // Report the wait only on the control socket. Other members use this endpoint to find out whether this one is online.
    if (waiting !== undefined && context.listener === UNIX_LISTENER) {
      throw specificError('CLUSTER_FORMING', waiting, { verbatim: true });
    }
    // Let `waitready` right after a restore wait for the application.
    if (context.listener === UNIX_LISTENER) await this.rebuild.refresh();
    if (!this.daemon.isReady) {
      throw new MicroclusterError('NOT_READY', {});
    }
  }

  @CoreRoute('GET', HOST_NAMES_PATH, {
    allowedBeforeInit: true,
    doc: { summary: 'Respond with 200 to show that this member can use host names as addresses' },
  })
  hostNames(): void {
    // Go members respond with 404.
  }
}
