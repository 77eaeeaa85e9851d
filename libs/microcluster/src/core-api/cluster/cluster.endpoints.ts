/** Lists, admits and removes members (protocol.md, "Endpoints"). */
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { Inject, Injectable } from '@nestjs/common';
import { NextSetupLinks } from '../../auth/setup/next-setup-links.js';
import { Membership } from '../../cluster/join/membership.js';
import { Daemon } from '../../cluster/member/daemon.js';
import { MemberList } from '../../cluster/records/member-list.js';
import { MemberReset } from '../../cluster/removal/member-reset.js';
import { Removal } from '../../cluster/removal/removal.js';
import { type MicroclusterError, isMicroclusterError } from '../../errors/microcluster-error.js';
import { databaseNotOpen } from '../../http/access/decide-access.js';
import { CLUSTER_LISTENERS } from '../../http/access/listener-names.js';
import { CoreRoute, type CoreRequest, RawReply } from '../../http/core-router/core-route.js';
import { deadlineOf, TIMEOUT_QUERY } from '../../http/core-router/query-parameters.js';
import { Address } from '../../protocol/address.js';
import { ENVELOPE_CONTENT_TYPE, errorEnvelope, successEnvelope } from '../../protocol/envelope.js';
import { encodeValue, parseValue } from '../../protocol/parse-body.js';
import {
  clusterMemberSchema,
  clusterMembersSchema,
  removalReplySchema,
  tokenResponseSchema,
} from '../../protocol/schemas.js';
import { type ParsedDaemonArgs, DAEMON_ARGS } from '../../settings/parse-daemon-args.js';
import { TrustStore } from '../../state/trust/trust-store.js';

/** When a joining member should retry if the leader's queue is full. */
const RETRY_AFTER_SECONDS = 5;
/** Unauthenticated clients can send this body, and all of it is parsed. A real join request has a few kilobytes. */
const MAX_JOIN_BYTES = 256 * 1024;

@Injectable()
export class ClusterEndpoints {
  constructor(
    @Inject(DAEMON_ARGS) private readonly args: ParsedDaemonArgs,
    private readonly daemon: Daemon,
    private readonly list: MemberList,
    private readonly membership: Membership,
    private readonly removal: Removal,
    private readonly reset: MemberReset,
    private readonly trust: TrustStore,
    private readonly setupLinks: NextSetupLinks,
  ) {}

  @CoreRoute('GET', '/core/1.0/cluster', {
    scope: 'status',
    listeners: CLUSTER_LISTENERS,
    allowedBeforeInit: true,
    doc: { summary: 'List the members of the cluster', reply: clusterMembersSchema },
  })
  async members() {
    const { members, ageMs } = await this.list.read();
    const metadata = encodeValue(clusterMembersSchema, members);
    return ageMs === undefined ? metadata : staleReply(metadata, ageMs);
  }

  @CoreRoute('POST', '/core/internal/cluster', {
    allowedBeforeInit: true,
    allowUntrusted: true,
    maxBodyBytes: MAX_JOIN_BYTES,
    doc: {
      summary: 'Admit a joining member that presents a join token',
      body: clusterMemberSchema,
      reply: tokenResponseSchema,
    },
  })
  async join({ body, context }: CoreRequest) {
    const status = this.daemon.databaseStatus();
    if (!status.open && context.trusted) throw databaseNotOpen(status, true);
    const joiner = parseValue(clusterMemberSchema, body, 'ClusterMember');
    // Among unauthenticated clients, only a joining member needs the state.
    if (!status.open) throw databaseNotOpen(status, false);
    const signal = anySignal(this.daemon.signal, timeLimit(this.args.timeouts.request));
    try {
      return encodeValue(tokenResponseSchema, await this.membership.admit(joiner, signal));
    } catch (error) {
      if (isMicroclusterError(error, 'BUSY_MEMBERSHIP')) return retryLaterReply(error);
      throw error;
    }
  }

  /**
   * The metadata is empty, or lists the skipped steps. A forced removal skips those that need the unreachable member.
   */
  @CoreRoute('DELETE', '/core/1.0/cluster/{name}', {
    scope: 'members',
    audit: 'member.remove',
    listeners: CLUSTER_LISTENERS,
    allowedWhileWaiting: true,
    doc: {
      summary: 'Remove a member from the cluster, and report any skipped steps',
      query: {
        force: '`1` removes the member even if it is unreachable.',
        address: 'The address that the member must have.',
        withdrawn:
          '`1` means that the member is rolling back its own join, so its token can be reused.',
        ...TIMEOUT_QUERY,
        setup_link:
          "`1` returns the link to the machine's setup page to a caller with the preset `admin`.",
        prepared:
          '`1` from a member means that it has run the `preRemove` hook while it was the leader.',
      },
      reply: removalReplySchema,
    },
  })
  async remove({ params, query, context, actor, socket, signal, afterReply }: CoreRequest) {
    // Keep the connection, because a member that requests its own removal loses trust before the response.
    afterReply(this.trust.connections.hold(socket));
    const address = query.get('address') ?? '';
    const name = params['name'] ?? '';
    // Ask first, because the member and the cluster do not trust each other afterwards. The code controls the machine.
    const wantsLink = query.get('setup_link') === '1' && actor.scopes.includes('admin');
    const link = wantsLink ? await this.setupLinks.of(name, signal) : null;
    const skipped = await this.removal.remove({
      name,
      address: address === '' ? undefined : Address.parse(address).toString(),
      force: query.get('force') === '1',
      isWithdrawal: context.peer?.name === name || query.get('withdrawn') === '1',
      isPrepared: context.peer !== undefined && query.get('prepared') === '1',
      deadline: deadlineOf(query),
      signal,
      afterReply,
    });
    const isReset = skipped.every(({ step }) => step !== 'reset');
    return encodeValue(removalReplySchema, {
      ...(skipped.length > 0 && { skipped: [...skipped] }),
      ...(link !== null && isReset && { setup_link: link.url }),
    });
  }

  /** The name in the path is ignored: the member that receives the request resets itself (protocol.md, "Reset"). */
  @CoreRoute('PUT', '/core/internal/cluster/{name}', {
    audit: 'member.reset',
    allowedWhileWaiting: true,
    doc: { summary: 'Reset this member after its removal' },
  })
  resetMember({ afterReply }: CoreRequest): void {
    afterReply(() => this.reset.run());
  }
}

/** Without a leader, the response is the last list that this member read. `Age` gives its age (RFC 9111 5.1). */
function staleReply(metadata: unknown, ageMs: number): RawReply {
  return new RawReply(200, successEnvelope(metadata), {
    'Content-Type': ENVELOPE_CONTENT_TYPE,
    Age: String(Math.ceil(ageMs / 1_000)),
  });
}

/** The leader's queue of joining members is full. */
function retryLaterReply({ status, message }: MicroclusterError): RawReply {
  return new RawReply(status, errorEnvelope(status, message), {
    'Content-Type': ENVELOPE_CONTENT_TYPE,
    'Retry-After': String(RETRY_AFTER_SECONDS),
  });
}
