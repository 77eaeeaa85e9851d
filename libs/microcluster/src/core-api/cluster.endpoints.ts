/** The members of the cluster: the list for clients, and the door for joiners (protocol.md, "Endpoints"). */
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { Inject, Injectable } from '@nestjs/common';
import { Membership } from '../cluster/join/membership.js';
import { Daemon } from '../cluster/member/daemon.js';
import { MemberList } from '../cluster/records/member-list.js';
import { MemberReset } from '../cluster/removal/member-reset.js';
import { Removal } from '../cluster/removal/removal.js';
import { MicroclusterError, isMicroclusterError } from '../errors/microcluster-error.js';
import { CoreRoute, type CoreRequest, RawReply } from '../http/core-routes/core-route.js';
import { Address } from '../protocol/address.js';
import { ENVELOPE_CONTENT_TYPE, errorEnvelope, successEnvelope } from '../protocol/envelope.js';
import { encodeValue, parseValue } from '../protocol/parse-body.js';
import {
  clusterMemberSchema,
  clusterMembersSchema,
  removalReplySchema,
  tokenResponseSchema,
} from '../protocol/schemas.js';
import { type ParsedDaemonArgs, DAEMON_ARGS } from '../settings/parse-daemon-args.js';

/** How long a removal may take, hooks and changes of roles included, milliseconds. */
const REMOVAL_TIMEOUT_MS = 5 * 60_000;
/** When a joiner that found the queue full should ask again, seconds. */
const RETRY_AFTER_SECONDS = 5;
/** Strangers may send it, and all of it is parsed: a joiner's certificate and extensions have a few kilobytes. */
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
  ) {}

  @CoreRoute('GET', '/core/1.0/cluster', {
    allowedBeforeInit: true,
    doc: { summary: 'List the members of the cluster', reply: clusterMembersSchema },
  })
  async members(): Promise<unknown> {
    const { members, ageMs } = await this.list.read();
    const metadata = encodeValue(clusterMembersSchema, members);
    return ageMs === undefined ? metadata : staleReply(metadata, ageMs);
  }

  @CoreRoute('POST', '/core/internal/cluster', {
    allowedBeforeInit: true,
    allowUntrusted: true,
    maxBodyBytes: MAX_JOIN_BYTES,
    doc: {
      summary: 'Admit a joiner that shows a join token',
      body: clusterMemberSchema,
      reply: tokenResponseSchema,
    },
  })
  async join({ body }: CoreRequest): Promise<unknown> {
    const status = this.daemon.databaseStatus();
    if (!status.open) {
      throw new MicroclusterError(
        'DATABASE_NOT_OPEN',
        { reason: status.text },
        { reason: status.reason },
      );
    }
    const joiner = parseValue(clusterMemberSchema, body, 'ClusterMember');
    const signal = AbortSignal.any([this.daemon.signal, timeLimit(this.args.timeouts.request)]);
    try {
      return encodeValue(tokenResponseSchema, await this.membership.admit(joiner, signal));
    } catch (error) {
      if (isMicroclusterError(error, 'BUSY_MEMBERSHIP')) return retryLaterReply(error);
      throw error;
    }
  }

  /** The metadata is empty, or names what was left out, as without the member a forced removal must. */
  @CoreRoute('DELETE', '/core/1.0/cluster/{name}', {
    allowedWhileWaiting: true,
    doc: {
      summary: 'Remove a member from the cluster; says which steps were skipped and why',
      query: {
        force: '`1` removes it although it cannot be reached.',
        address: 'The address that the member must have.',
        withdrawn:
          '`1` says that the member itself takes back its join, so that its token can be used again.',
      },
      reply: removalReplySchema,
    },
  })
  async remove({ params, query, context, afterReply }: CoreRequest): Promise<unknown> {
    const address = query.get('address') ?? '';
    const name = params['name'] ?? '';
    const skipped = await this.removal.remove({
      name,
      address: address === '' ? undefined : Address.parse(address).toString(),
      force: query.get('force') === '1',
      isWithdrawal: context.peer?.name === name || query.get('withdrawn') === '1',
      signal: AbortSignal.any([this.daemon.signal, timeLimit(REMOVAL_TIMEOUT_MS)]),
      afterReply,
    });
    if (skipped.length === 0) return undefined;
    return encodeValue(removalReplySchema, { skipped: [...skipped] });
  }

  /** The name in the path is ignored: whoever is asked forgets itself (protocol.md, "Reset"). */
  @CoreRoute('PUT', '/core/internal/cluster/{name}', {
    allowedWhileWaiting: true,
    doc: { summary: 'Reset this member, which has been removed' },
  })
  resetMember({ afterReply }: CoreRequest): void {
    afterReply(() => this.reset.run());
  }
}

/** Nobody leads the database, so that the answer is what this member knew before; `Age` says since when (RFC 9111 5.1). */
function staleReply(metadata: unknown, ageMs: number): RawReply {
  return new RawReply(200, successEnvelope(metadata), {
    'Content-Type': ENVELOPE_CONTENT_TYPE,
    Age: String(Math.ceil(ageMs / 1_000)),
  });
}

/** The queue of joiners at the leader is full. */
function retryLaterReply({ status, message }: MicroclusterError): RawReply {
  return new RawReply(status, errorEnvelope(status, message), {
    'Content-Type': ENVELOPE_CONTENT_TYPE,
    'Retry-After': String(RETRY_AFTER_SECONDS),
  });
}
