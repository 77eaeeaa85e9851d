/** The only connections on which a member sends a private key to another member. */
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import type { Socket } from 'node:net';
import {
  memberEndpoint,
  type MemberEndpointOptions,
  type MemberTarget,
} from '../../client/endpoint.js';
import { KeepAliveConnection } from '../../client/http-connection.js';
import { MicroclusterClient, withTransport } from '../../client/microcluster-client.js';
import { errorMessage } from '../../errors/causes.js';
import { MicroclusterClientError } from '../../errors/client-error.js';
import { routeTo } from '../../settings/network-routes.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import type { TrustedMember } from '../../state/trust/trusted-member.js';
import { ANNOUNCEMENT_TIMEOUT_MS } from './announcement.js';
import type { KeyProofs } from './key-proofs.js';

export interface KeyRecipientsDeps {
  readonly args: Pick<ParsedDaemonArgs, 'timeouts' | 'routes'>;
  readonly identity: Pick<MemberIdentity, 'clientIdentity' | 'knownClusterCertificates'>;
  readonly proofs: Pick<KeyProofs, 'verify'>;
}

/**
 * Holds one connection to each recipient, until it is closed. The cluster certificate does not identify a recipient,
 * because removed members have its key too. Each server must therefore first prove its own member key.
 */
export class KeyRecipients {
  private readonly clients = new Map<string, MicroclusterClient>();
  private readonly connections: { socket: Socket; keepAlive: KeepAliveConnection }[] = [];

  constructor(
    private readonly deps: KeyRecipientsDeps,
    private readonly options: Pick<MemberEndpointOptions, 'ignoresDates'> = {},
  ) {}

  /**
   * Returns a client for sequential requests. It never reconnects, because a proof is valid for one connection.
   *
   * @throws if the member is unreachable; MicroclusterClientError `UNTRUSTED` if the server gives no valid proof
   */
  async client(member: TrustedMember, signal?: AbortSignal): Promise<MicroclusterClient> {
    const client = this.clients.get(member.name) ?? (await this.connect(member, signal));
    this.clients.set(member.name, client);
    return client;
  }

  close(): void {
    for (const { socket, keepAlive } of this.connections) {
      keepAlive.close();
      socket.destroy();
    }
  }

  private async connect(
    { name, address }: TrustedMember,
    abort?: AbortSignal,
  ): Promise<MicroclusterClient> {
    const { args, identity, proofs } = this.deps;
    const timeout = timeLimit(Math.min(ANNOUNCEMENT_TIMEOUT_MS, args.timeouts.request));
    const signal = anySignal(abort, timeout);
    const target: MemberTarget = {
      address,
      identity: identity.clientIdentity,
      trusted: identity.knownClusterCertificates,
      checkRecipient: true,
      ...routeTo(address, args),
    };
    const endpoint = memberEndpoint(target, this.options);
    const socket = await endpoint.connect(signal);
    // Ignore errors until the client handles them, from its first request on.
    socket.on('error', () => undefined);
    const keepAlive = new KeepAliveConnection('all');
    this.connections.push({ socket, keepAlive });
    const client = withTransport(
      new MicroclusterClient({ ...target, timeoutMs: args.timeouts.request }),
      {
        endpoint: { ...endpoint, connect: onlyOnce(socket) },
        keepAlive,
      },
    );
    const failure = `The server at ${address} did not prove that it has the key of "${name}"`;
    const isProven = await proofs
      .verify(name, socket, client, { signal })
      .catch((cause: unknown) => {
        throw MicroclusterClientError.local(
          'UNTRUSTED',
          `${failure}: ${errorMessage(cause)}`,
          cause,
        );
      });
    if (!isProven) throw MicroclusterClientError.local('UNTRUSTED', failure);
    return client;
  }
}

function onlyOnce(socket: Socket): () => Promise<Socket> {
  let isTaken = false;
  return async () => {
    if (isTaken) throw new Error('The connection has closed');
    isTaken = true;
    return socket;
  };
}
