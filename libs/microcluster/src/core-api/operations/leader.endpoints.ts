/** Transfers leadership: `/core/1.0/leader` (protocol.md, "Leadership transfer"). */
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { Inject, Injectable } from '@nestjs/common';
import { MemberLeadership } from '../../cluster/leadership/member-leadership.js';
import { transferLeadership } from '../../cluster/leadership/transfer-leadership.js';
import { Daemon } from '../../cluster/member/daemon.js';
import { MemberRuntime } from '../../cluster/member/member-runtime.js';
import { CoreRoute, type CoreRequest } from '../../http/core-router/core-route.js';
import {
  LEADERSHIP_PATH,
  leadershipRequestSchema,
  leadershipStatusSchema,
  type LeadershipStatus,
} from '../../protocol/leadership.js';
import { parseValue } from '../../protocol/parse-body.js';
import {
  leaderReplySchema,
  leaderRequestSchema,
  type LeaderReply,
} from '../../protocol/schemas.js';
import { type ParsedDaemonArgs, DAEMON_ARGS } from '../../settings/parse-daemon-args.js';
import { TrustStore } from '../../state/trust/trust-store.js';

@Injectable()
export class LeaderEndpoints {
  constructor(
    @Inject(DAEMON_ARGS) private readonly args: ParsedDaemonArgs,
    private readonly daemon: Daemon,
    private readonly runtime: MemberRuntime,
    private readonly trust: TrustStore,
    private readonly leadership: MemberLeadership,
  ) {}

  /** A disconnect does not abort the transfer, because writes would then resume in the middle of it. */
  @CoreRoute('POST', '/core/1.0/leader', {
    scope: 'leader',
    audit: 'leader.transfer',
    doc: {
      summary: 'Transfer leadership to another voter',
      body: leaderRequestSchema,
      reply: leaderReplySchema,
    },
  })
  async transfer({ body, audit }: CoreRequest): Promise<LeaderReply> {
    const name = parseValue(leaderRequestSchema, body ?? {}, 'transfer').member ?? undefined;
    if (name !== undefined) audit({ target: name });
    const signal = anySignal(this.daemon.signal, timeLimit(this.args.timeouts.request));
    const leader = await transferLeadership(this.runtime.opened, this.trust.list(), name, signal);
    audit({ target: leader.name });
    await this.leadership.pin(leader.address);
    return { leader: leader.name };
  }

  @CoreRoute('GET', LEADERSHIP_PATH, {
    doc: {
      summary: 'Report whether this member holds the virtual address, and runs a long query',
      reply: leadershipStatusSchema,
    },
  })
  status(): LeadershipStatus {
    return this.leadership.status();
  }

  @CoreRoute('POST', LEADERSHIP_PATH, {
    doc: {
      summary: "Pause or resume reads for a leadership transfer, or record an operator's transfer",
      body: leadershipRequestSchema,
    },
  })
  act({ body }: CoreRequest): Promise<void> {
    return this.leadership.act(parseValue(leadershipRequestSchema, body, 'request').action);
  }
}
