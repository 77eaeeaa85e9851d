/**
 * `GET /core/1.0/livez`, `readyz`, `rolloutz` and `leaderz`, for orchestrators and load balancers. Go Microcluster has
 * no such endpoints.
 */
import { Injectable } from '@nestjs/common';
import {
  CORE_LISTENER,
  FORMATION_LISTENER,
  PRE_INIT_LISTENER,
  UNIX_LISTENER,
} from '../../http/access/listener-names.js';
import { CoreRoute, type CoreRequest, RawReply } from '../../http/core-router/core-route.js';
import {
  failuresOf,
  healthReport,
  healthReportSchema,
  type HealthReport,
} from '../../operations/health/health-report.js';
import { Health } from '../../operations/health/health.js';
import { LeaderProbe } from '../../operations/health/leader-probe.js';
import { ReleaseCheck } from '../../operations/status/release-check.js';
import { ENVELOPE_CONTENT_TYPE, errorEnvelope } from '../../protocol/envelope.js';

/** Probes also respond during shutdown, when the daemon is live but not ready. */
const PROBE = {
  scope: 'public',
  listeners: [UNIX_LISTENER, CORE_LISTENER, PRE_INIT_LISTENER, FORMATION_LISTENER],
  allowedBeforeInit: true,
  allowedDuringShutdown: true,
  allowUntrusted: true,
};

@Injectable()
export class HealthEndpoints {
  constructor(
    private readonly health: Health,
    private readonly releases: ReleaseCheck,
    private readonly leader: LeaderProbe,
  ) {}

  @CoreRoute('GET', '/core/1.0/livez', {
    ...PROBE,
    doc: { summary: 'Report whether the daemon is live', reply: healthReportSchema },
  })
  live({ context }: CoreRequest) {
    return probeReply('The daemon is not live', this.health.live(), context.trusted);
  }

  @CoreRoute('GET', '/core/1.0/readyz', {
    ...PROBE,
    doc: {
      summary: 'Report whether the daemon is ready to serve requests',
      reply: healthReportSchema,
    },
  })
  async ready({ context }: CoreRequest) {
    return probeReply('The daemon is not ready', await this.health.ready(), context.trusted);
  }

  @CoreRoute('GET', '/core/1.0/rolloutz', {
    ...PROBE,
    doc: {
      summary: 'Report whether a rolling update may replace the next member',
      reply: healthReportSchema,
    },
  })
  async rollout({ context }: CoreRequest) {
    const [{ checks }, releases] = await Promise.all([
      this.health.rollout(),
      context.trusted ? this.releases.checks() : [],
    ]);
    return probeReply(
      'A rollout must wait',
      healthReport([...checks, ...releases]),
      context.trusted,
    );
  }

  @CoreRoute('GET', '/core/1.0/leaderz', {
    ...PROBE,
    doc: {
      summary: 'Report whether the member is the leader, and is ready',
      reply: healthReportSchema,
    },
  })
  async leading({ context }: CoreRequest) {
    return probeReply(
      'The member is not a ready leader',
      await this.leader.check(),
      context.trusted,
    );
  }
}

/** Responds with 200 or 503 and the checks as metadata. Untrusted clients get only the status. */
function probeReply(text: string, report: HealthReport, trusted: boolean): HealthReport | RawReply {
  const status = report.status === 'ok' ? 200 : 503;
  if (!trusted) return new RawReply(status);
  if (status === 200) return report;
  const body = errorEnvelope(status, `${text}: ${failuresOf(report)}`, report);
  return new RawReply(status, body, {
    'Content-Type': ENVELOPE_CONTENT_TYPE,
    'X-Content-Type-Options': 'nosniff',
  });
}
