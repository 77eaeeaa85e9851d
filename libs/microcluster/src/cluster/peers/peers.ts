/** Clients for the other members of the cluster, and for its leader. */
import type { Socket } from 'node:net';
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import type { OnApplicationShutdown } from '@nestjs/common';
import { nextTurn } from '@microcluster/dqlite/internal/timers';
import { connectUntraced } from '@microcluster/dqlite/internal/untraced';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { memberEndpoint, type Endpoint, type MemberTarget } from '../../client/endpoint.js';
import {
  MicroclusterClient,
  withTransport,
  type Transport,
} from '../../client/microcluster-client.js';
import { MicroclusterClientError } from '../../errors/client-error.js';
import { explain } from '../../errors/hints.js';
import type { EventLogger } from '../../errors/log-events.js';
import { PROBLEMS } from '../../errors/problems.js';
import { localAddress, type MemberAddresses } from '../../settings/member-addresses.js';
import { routeTo } from '../../settings/network-routes.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import { isLost } from '../../state/trust/lost-member.js';
import { trackOutbound, type OutboundTrust } from '../../state/trust/track-outbound.js';
import type { TrustedMember } from '../../state/trust/trusted-member.js';
import type { ClusterTime } from '../clock/decide-time.js';
import { readClock } from '../clock/read-clock.js';
import { mapWithLimit } from '../../async/concurrency-limiter.js';
import { PeerConnectionPool } from './peer-connection-pool.js';
import { PeerLiveness } from './peer-liveness.js';

/** The result of a call to one member. */
export type PeerAnswer<T> =
  | { readonly member: TrustedMember; readonly answer: T }
  | { readonly member: TrustedMember; readonly error: unknown };

export interface PeerOptions extends Pick<Transport, 'signalFor'> {
  /** Keeps a request open even if its recipient is removed meanwhile. Default `false`. */
  readonly survivesRemoval?: boolean;
}

/** Creates clients that present this member's certificate and trust the cluster certificate. */
export class Peers implements OnApplicationShutdown {
  private readonly connections = new PeerConnectionPool();
  private readonly liveness: PeerLiveness;
  private lastDial: Promise<unknown> = Promise.resolve();

  constructor(
    private readonly identity: MemberIdentity,
    private readonly trust: OutboundTrust['trust'],
    private readonly args: Pick<ParsedDaemonArgs, 'timeouts' | 'routes'> & Partial<MemberAddresses>,
    private readonly logger: EventLogger,
  ) {
    this.liveness = new PeerLiveness(args.timeouts.request, (address, options) =>
      this.with(address, (client) => client.serverInfo(options)),
    );
  }

  /**
   * Creates a client for the member at `address`. The caller must close it. A request can have any timeout, or none, and
   * still fails if the member stops responding for `timeouts.request`.
   */
  client(address: string, options?: PeerOptions): MicroclusterClient {
    const target = this.target(address);
    const credentials = [target.identity.certificate, ...target.trusted];
    const members = new Set(this.trust.list().map((member) => member.address));
    const timeoutMs = this.args.timeouts.request;
    return withTransport(new MicroclusterClient({ ...target, timeoutMs }), {
      endpoint: this.endpoint(target, options),
      keepAlive: this.connections.to(address, credentials, members),
      signalFor: (request, closed) => {
        const own = options?.signalFor?.(request, closed);
        if (request.timeoutMs > 0 && request.timeoutMs <= timeoutMs) return own;
        return anySignal(own, this.liveness.watch(address, anySignal(closed)));
      },
    });
  }

  /** Opens a raw connection to the Core API of the member at `address`. The caller must close it. */
  async connect(address: string, signal: AbortSignal): Promise<Socket> {
    const timeout = timeLimit(this.args.timeouts.request);
    const endpoint = this.endpoint(this.target(address));
    return connectUntraced(() => endpoint.connect(anySignal(signal, timeout)));
  }

  /** Like {@link readClock}, for the member at `address`. */
  async readClock(address: string, signal: AbortSignal): Promise<ClusterTime | undefined> {
    return this.isLostAt(address) ? undefined : readClock(this.target(address), signal);
  }

  /** Closes the keep-alive connections. Later calls each use a separate connection. */
  onApplicationShutdown(): void {
    this.connections.close();
  }

  private endpoint(target: MemberTarget, options?: PeerOptions): Endpoint {
    const { identity, trust } = this;
    const address = options?.survivesRemoval === true ? undefined : target.address;
    const endpoint = memberEndpoint(target, {
      onConnect: (socket, fingerprint) =>
        trackOutbound({ identity, trust }, socket, fingerprint, address),
    });
    const connect = async (signal: AbortSignal): Promise<Socket> => {
      // One handshake per turn of the event loop. Those to all members at once would block it for half a second.
      await (this.lastDial = this.lastDial.then(() => nextTurn()));
      signal.throwIfAborted();
      return endpoint.connect(signal);
    };
    return { ...endpoint, connect };
  }

  private isLostAt(address: string): boolean {
    return this.trust.list().some((member) => member.address === address && isLost(member));
  }

  private target(address: string) {
    // A lost member that still runs trusts this one, and would apply its requests to the old cluster.
    if (this.isLostAt(address)) {
      const message = `Cannot connect to ${address}: ${explain(PROBLEMS.MEMBER_LOST)}`;
      throw MicroclusterClientError.local('UNREACHABLE', message);
    }
    return {
      address,
      identity: this.identity.clientIdentity,
      trusted: this.identity.trustedClusterCertificates,
      checkRecipient: true,
      ...(address === this.identity.address && { via: localAddress(address, this.args) }),
      ...routeTo(address, this.args),
    } satisfies MemberTarget;
  }

  /** Runs `call` with a client for the member at `address`, and closes the client afterwards. */
  async with<T>(
    address: string,
    call: (client: MicroclusterClient) => Promise<T>,
    options?: PeerOptions,
  ): Promise<T> {
    const client = this.client(address, options);
    try {
      return await call(client);
    } finally {
      await client.close();
    }
  }

  /** All trusted members but this one. */
  others(): TrustedMember[] {
    return this.trust.list().filter((member) => member.name !== this.identity.name);
  }

  /**
   * Calls `members` eight at a time, and waits for all of them. Start each timeout inside `call`.
   *
   * @param atOnce calls all at once. Use it only if the calls share a deadline, which could pass while they are queued.
   * @returns one result or error for each member, in the given order
   */
  async callEach<T>(
    members: readonly TrustedMember[],
    call: (client: MicroclusterClient, member: TrustedMember) => Promise<T>,
    { atOnce = false } = {},
  ): Promise<PeerAnswer<T>[]> {
    const ask = (member: TrustedMember) => this.with(member.address, (it) => call(it, member));
    return atOnce ? Promise.all(members.map((it) => answerOf(it, ask))) : answersOf(members, ask);
  }

  /** Notifies `members`, by default all other members. Each failure is logged, and none fails the call. */
  async notify(
    what: 'new-member-hook' | 'truststore-add' | 'truststore-remove' | 'upgrade-notice',
    message: (client: MicroclusterClient, member: TrustedMember) => Promise<unknown>,
    members: readonly TrustedMember[] = this.others(),
  ): Promise<void> {
    for (const reply of await this.callEach(members, message)) {
      if ('error' in reply) {
        this.logger.warn({
          event: `${what}-failed`,
          member: reply.member.name,
          error: reply.error,
        });
      }
    }
  }
}

/** Like {@link Peers.callEach}, for calls that need their own clients. */
export function answersOf<T>(
  members: readonly TrustedMember[],
  call: (member: TrustedMember) => Promise<T>,
): Promise<PeerAnswer<T>[]> {
  return mapWithLimit(members, (member) => answerOf(member, call));
}

function answerOf<T>(member: TrustedMember, call: (member: TrustedMember) => Promise<T>) {
  return call(member).then(
    (answer) => ({ member, answer }),
    (error: unknown) => ({ member, error }),
  );
}
