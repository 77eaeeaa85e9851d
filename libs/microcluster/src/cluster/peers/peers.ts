/** Clients for the other members of the cluster, and for its leader. */
import type { Socket } from 'node:net';
import type { LoggerService, OnApplicationShutdown } from '@nestjs/common';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { memberEndpoint, type MemberTarget } from '../../client/endpoint.js';
import { MicroclusterClient, useKeepAlive } from '../../client/microcluster-client.js';
import { localAddress, type MemberAddresses } from '../../settings/member-addresses.js';
import { routeTo } from '../../settings/network-routes.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import type { TrustStore } from '../../state/trust/trust-store.js';
import type { TrustedMember } from '../../state/trust/trusted-member.js';
import { PeerConnectionPool } from './peer-connection-pool.js';

/** The result of a call to one member. */
export type PeerAnswer<T> =
  | { readonly member: TrustedMember; readonly answer: T }
  | { readonly member: TrustedMember; readonly error: unknown };

/** Creates clients that present this member's certificate and trust the cluster certificate. */
export class Peers implements OnApplicationShutdown {
  private readonly connections = new PeerConnectionPool();

  constructor(
    private readonly identity: MemberIdentity,
    private readonly trust: Pick<TrustStore, 'list'>,
    private readonly args: Pick<ParsedDaemonArgs, 'timeouts' | 'routes'> & Partial<MemberAddresses>,
    private readonly logger: LoggerService,
  ) {}

  /** Creates a client for the member at `address`. The caller must close it. */
  client(address: string): MicroclusterClient {
    const target = this.target(address);
    const credentials = [target.identity.certificate, ...target.trusted];
    const members = new Set(this.trust.list().map((member) => member.address));
    const timeoutMs = this.args.timeouts.request;
    const client = new MicroclusterClient({ ...target, timeoutMs });
    const connection = this.connections.to(address, credentials, members);
    if (connection !== undefined) useKeepAlive(client, connection);
    return client;
  }

  /** Opens a raw connection to the Core API of the member at `address`. The caller must close it. */
  async connect(address: string, signal: AbortSignal): Promise<Socket> {
    const timeout = timeLimit(this.args.timeouts.request);
    return memberEndpoint(this.target(address)).connect(AbortSignal.any([signal, timeout]));
  }

  /** Closes the keep-alive connections. Later calls each use a separate connection. */
  onApplicationShutdown(): void {
    this.connections.close();
  }

  private target(address: string) {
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
  async with<T>(address: string, call: (client: MicroclusterClient) => Promise<T>): Promise<T> {
    const client = this.client(address);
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
   * Calls `members` concurrently and waits for all of them.
   *
   * @returns one result or error for each member, in the given order
   */
  async callEach<T>(
    members: readonly TrustedMember[],
    call: (client: MicroclusterClient, member: TrustedMember) => Promise<T>,
  ): Promise<PeerAnswer<T>[]> {
    return Promise.all(
      members.map(async (member): Promise<PeerAnswer<T>> => {
        try {
          const answer = await this.with(member.address, (client) => call(client, member));
          return { member, answer };
        } catch (error) {
          return { member, error };
        }
      }),
    );
  }

  /** Notifies `members`, by default all other members. Each failure is logged, and none fails the call. */
  async notify(
    what: string,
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
