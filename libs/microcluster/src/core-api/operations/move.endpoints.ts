/** Lets a member change its address: `/core/internal/move` (protocol.md, "Moves"). */
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { Inject, Injectable } from '@nestjs/common';
import { Daemon } from '../../cluster/member/daemon.js';
import { MemberRuntime } from '../../cluster/member/member-runtime.js';
import { reportOn } from '../../cluster/address-change/move-checks.js';
import { MoveCoordinator } from '../../cluster/address-change/move-coordinator.js';
import { Peers } from '../../cluster/peers/peers.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { CoreRoute, type CoreRequest } from '../../http/core-router/core-route.js';
import { parseMemberAddress } from '../../protocol/member-address.js';
import {
  MOVE_ANNOUNCEMENT_PATH,
  MOVE_CHECK_PATH,
  MOVE_PATH,
  moveAnnouncementSchema,
  moveCheckSchema,
  moveReplySchema,
  moveReportSchema,
  moveRequestSchema,
} from '../../protocol/member-move.js';
import { encodeValue, parseValue } from '../../protocol/parse-body.js';
import { type ParsedDaemonArgs, DAEMON_ARGS } from '../../settings/parse-daemon-args.js';
import { TrustStore } from '../../state/trust/trust-store.js';

@Injectable()
export class MoveEndpoints {
  constructor(
    @Inject(DAEMON_ARGS) private readonly args: ParsedDaemonArgs,
    private readonly daemon: Daemon,
    private readonly runtime: MemberRuntime,
    private readonly peers: Peers,
    private readonly trust: TrustStore,
    private readonly coordinator: MoveCoordinator,
  ) {}

  @CoreRoute('POST', MOVE_CHECK_PATH, {
    allowedBeforeInit: true,
    doc: {
      summary: "Probe a member's old and new address, and report the leader",
      body: moveCheckSchema,
      reply: moveReportSchema,
    },
  })
  check(request: CoreRequest) {
    const check = parseValue(moveCheckSchema, request.body, 'check');
    callerOf(request);
    const { args, peers, runtime } = this;
    return reportOn({ args, peers, runtime }, check, request.signal);
  }

  @CoreRoute('PUT', MOVE_PATH, {
    allowedWhileWaiting: true,
    doc: {
      summary: 'Move the calling member to another address',
      body: moveRequestSchema,
      reply: moveReplySchema,
    },
  })
  async move(request: CoreRequest) {
    const move = parseValue(moveRequestSchema, request.body, 'move');
    const name = callerOf(request);
    const signal = anySignal(request.signal, this.daemon.signal);
    return encodeValue(moveReplySchema, await this.coordinator.move({ ...move, name }, signal));
  }

  /** The member table stays authoritative: the next heartbeat overwrites a wrong address. */
  @CoreRoute('PUT', MOVE_ANNOUNCEMENT_PATH, {
    allowedBeforeInit: true,
    doc: {
      summary: "Store the calling member's new address in the trust store",
      body: moveAnnouncementSchema,
    },
  })
  async announce(request: CoreRequest): Promise<void> {
    const { address } = parseValue(moveAnnouncementSchema, request.body, 'announcement');
    const name = callerOf(request);
    await this.trust.setAddress(name, parseMemberAddress(address).toString());
  }
}

/** Only members may call these endpoints, although the control socket and the pre-init listener trust every client. */
function callerOf({ context }: CoreRequest): string {
  if (context.peer === undefined) throw new MicroclusterError('NOT_AUTHORIZED', {});
  return context.peer.name;
}
