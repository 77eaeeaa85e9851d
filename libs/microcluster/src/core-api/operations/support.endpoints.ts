/** `GET /core/internal/support`, for `microctl support`. Go Microcluster has no such endpoint. */
import { Inject, Injectable } from '@nestjs/common';
import { CoreRoute } from '../../http/core-router/core-route.js';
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

/** Also responds while the database is closed, and needs no quorum. */
@Injectable()
export class SupportEndpoints {
  constructor(
    @Inject(DAEMON_ARGS) private readonly args: ParsedDaemonArgs,
    private readonly events: EventLog,
    private readonly metrics: Metrics,
  ) {}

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
