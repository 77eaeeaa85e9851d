/** Support archives. Go Microcluster has no such endpoints. */
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { currentDate } from '@microcluster/dqlite/internal/timers';
import { Inject, Injectable } from '@nestjs/common';
import { MicroclusterClient } from '../../client/microcluster-client.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { UNIX_LISTENER } from '../../http/access/listener-names.js';
import { CoreRoute, RawReply, type CoreRequest } from '../../http/core-router/core-route.js';
import { EventLog } from '../../operations/events/event-log.js';
import { Metrics } from '../../operations/metrics/metrics.js';
import { isAllowedMetric } from '../../operations/support/allowlist.js';
import {
  describeSettings,
  describeSystem,
  memberDetailsSchema,
  SUPPORT_PATH,
  type MemberDetails,
} from '../../operations/support/member-details.js';
import { clusterEventSchema } from '../../protocol/cluster-events.js';
import { encodeValue } from '../../protocol/parse-body.js';
import { type ParsedDaemonArgs, DAEMON_ARGS } from '../../settings/parse-daemon-args.js';
import { StateDirectory } from '../../state/state-directory.js';

const GZIP = 'application/gzip';

/** They also respond while the database is closed, and need no quorum. */
@Injectable()
export class SupportEndpoints {
  private isCollecting = false;

  constructor(
    @Inject(DAEMON_ARGS) private readonly args: ParsedDaemonArgs,
    private readonly events: EventLog,
    private readonly metrics: Metrics,
    private readonly state: StateDirectory,
  ) {}

  @CoreRoute('GET', '/core/1.0/support-archive', {
    scope: 'daemon',
    audit: 'support.download',
    listeners: [UNIX_LISTENER],
    allowedBeforeInit: true,
    doc: { summary: 'Download the archive that microctl support writes', rawType: GZIP },
  })
  async archive({ signal, draining }: CoreRequest): Promise<RawReply> {
    if (this.isCollecting) {
      const reason = 'Another support archive is being collected; try again in a minute';
      throw new MicroclusterError('CONFLICT', { reason });
    }
    this.isCollecting = true;
    try {
      const { packSupportArchive } =
        await import('../../operations/support/write-support-archive.js');
      const { path: stateDir, controlSocketPath: socketPath } = this.state;
      const localClient = (): MicroclusterClient => new MicroclusterClient({ socketPath });
      const { bytes } = await packSupportArchive(
        { stateDir, socketPath, localClient },
        { signal: anySignal(signal, draining) },
      );
      const time = currentDate()
        .toISOString()
        .replaceAll(/:|\.\d+/g, '');
      return new RawReply(200, bytes, {
        'Content-Type': GZIP,
        'Content-Disposition': `attachment; filename="support-${time}.tar.gz"`,
      });
    } finally {
      this.isCollecting = false;
    }
  }

  @CoreRoute('GET', SUPPORT_PATH, {
    scope: 'daemon',
    allowedBeforeInit: true,
    doc: {
      summary: 'Report the events, metrics and settings of this member for microctl support',
      reply: memberDetailsSchema,
    },
  })
  async details(): Promise<MemberDetails> {
    return {
      system: await describeSystem(),
      settings: describeSettings(this.args),
      events: this.events.retained.map((event) => encodeValue(clusterEventSchema, event)),
      metrics: await this.metrics.textOf(isAllowedMetric),
    };
  }
}
