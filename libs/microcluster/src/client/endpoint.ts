/** The target of a client, and how the client verifies it (protocol.md, "TLS"). */
import net from 'node:net';
import tls from 'node:tls';
import { connectToHost, recipientProtocols } from '@microcluster/dqlite/internal/dialing';
import { toError } from '../errors/causes.js';
import { isClientError, MicroclusterClientError } from '../errors/client-error.js';
import { hintFor } from '../errors/hints.js';
import { Address } from '../protocol/address.js';
import { parseEnvFlag } from '../protocol/operator-input/typed-word.js';
import { certificateDer, dnsNamesOf, fingerprintOf } from '../state/certificates/inspect.js';
import { describeConnectFailure } from './connect-failure.js';
import { established } from './established.js';

/** The local daemon, through its control socket. */
export interface SocketTarget {
  readonly socketPath: string;
}

/** A member of the cluster, through its Core API port. */
export interface MemberTarget {
  /** `ip:port` or `host:port`. */
  readonly address: string;
  /** The client's key pair, as PEM. Without one, the member treats the caller as unauthenticated. */
  readonly identity?: { readonly certificate: string; readonly privateKey: string };
  /** The certificate that the member must present, as PEM. Pass several during a rotation. */
  readonly trusted: string | readonly string[];
  /** An `ip:port` to connect to instead of `address`. */
  readonly via?: string;
  /**
   * Fails to connect if the member that responds has another address than `address`, for example because a DNS record
   * is outdated. Go members do not check this. Default `false`.
   */
  readonly checkRecipient?: boolean;
}

/** The TCP keep-alive delay for an idle connection to a member, in milliseconds. */
const TCP_KEEPALIVE_MS = 3_000;

/** Opens connections to one target. */
export interface Endpoint {
  /** The name of the target in error messages. */
  readonly label: string;
  /** Value of the `Host` header. */
  readonly host: string;
  /** The URL without a path, for error messages. */
  readonly origin: string;
  /** Precedes the path of every request. It has no trailing slash. */
  readonly pathPrefix?: string;
  /** Sent with every request, and therefore only after {@link connect} has verified the server. */
  readonly headers?: Readonly<Record<string, string>>;
  /** @throws MicroclusterClientError `UNREACHABLE` or `UNTRUSTED`, or the abort reason of `signal` */
  connect(signal: AbortSignal): Promise<net.Socket>;
}

/** TLS 1.3, or 1.2 if `LXD_INSECURE_TLS` allows it (protocol.md, "TLS"). */
export function minimumTlsVersion(): 'TLSv1.2' | 'TLSv1.3' {
  return parseEnvFlag(process.env['LXD_INSECURE_TLS'] ?? '') === true ? 'TLSv1.2' : 'TLSv1.3';
}

export function socketEndpoint({ socketPath }: SocketTarget): Endpoint {
  const label = `the control socket ${socketPath}`;
  return {
    label,
    host: 'unix.socket',
    origin: 'http://unix.socket',
    async connect(signal) {
      const socket = net.connect({ path: socketPath });
      await established(socket, 'connect', signal, (cause) =>
        describeConnectFailure(label, cause, 'socket'),
      );
      return socket;
    },
  };
}

/**
 * The TLS options for a connection between members, without the address.
 *
 * @param trusted the PEM certificates that the peer may present. The caller must compare the peer's certificate with
 * them after the handshake.
 */
export function memberTls(
  trusted: readonly string[],
  identity: MemberTarget['identity'],
): tls.ConnectionOptions {
  const [serverName] = trusted.flatMap(dnsNamesOf);
  return {
    ca: [...trusted],
    // Trust a CA-signed certificate directly, without its issuer.
    allowPartialTrustChain: true,
    ...(serverName !== undefined && { servername: serverName }),
    ...(identity !== undefined && { cert: identity.certificate, key: identity.privateKey }),
    minVersion: minimumTlsVersion(),
    // Skip the hostname verification, because certificate pinning is stricter.
    checkServerIdentity: () => undefined,
  };
}

export interface MemberEndpointOptions {
  /** Called with each verified connection, and the fingerprint that its server presented. */
  readonly onConnect?: (socket: tls.TLSSocket, fingerprint: string) => void;
  /** Accepts a trusted certificate outside its validity period. Only for requests that repair a clock or a certificate. */
  readonly ignoresDates?: boolean;
}

export function memberEndpoint(
  target: MemberTarget,
  { onConnect, ignoresDates = false }: MemberEndpointOptions = {},
): Endpoint {
  const { address, identity, trusted } = target;
  const parsed = Address.parse(address);
  const label = parsed.toString();
  const certificates = typeof trusted === 'string' ? [trusted] : trusted;
  const pins = certificates.map(certificateDer);
  const requirePinned = (socket: tls.TLSSocket): void => {
    const presented = socket.getPeerX509Certificate()?.raw;
    if (presented !== undefined && pins.some((pin) => pin.equals(presented))) {
      return onConnect?.(socket, fingerprintOf(presented));
    }
    throw MicroclusterClientError.local(
      'UNTRUSTED',
      `The server at ${label} presents a certificate that is not the cluster's; ${hintFor('PEER_CERTIFICATE_UNKNOWN')}`,
    );
  };
  const options = { ...memberTls(certificates, identity), rejectUnauthorized: !ignoresDates };
  return {
    label,
    host: parsed.toHostHeader(),
    origin: `https://${label}`,
    connect: tlsConnector(target, options, requirePinned),
  };
}

/**
 * Returns a function that connects to the first IP of the target at which the handshake succeeds. It fails like
 * {@link Endpoint.connect}.
 *
 * @param verify throws to reject a connection
 * @throws InvalidValueError if an address is invalid
 */
export function tlsConnector(
  { address, via, checkRecipient }: Omit<MemberTarget, 'identity' | 'trusted'>,
  options: tls.ConnectionOptions,
  verify?: (socket: tls.TLSSocket) => void,
): (signal: AbortSignal) => Promise<tls.TLSSocket> {
  const label = Address.parse(address).toString();
  const { host, port } = Address.parse(via ?? address);
  const alpn = checkRecipient === true && {
    ALPNProtocols: ['http/1.1', ...recipientProtocols(label)],
  };
  const describe = (cause: unknown) => describeConnectFailure(label, cause);
  const attempt = async (ip: string, signal: AbortSignal): Promise<tls.TLSSocket> => {
    const socket = tls.connect({ ...options, ...alpn, host: ip, port });
    socket.setKeepAlive(true, TCP_KEEPALIVE_MS);
    socket.setNoDelay(true);
    await established(socket, 'secureConnect', signal, describe);
    try {
      verify?.(socket);
      return socket;
    } catch (error) {
      socket.destroy();
      throw error;
    }
  };
  return (signal) =>
    connectToHost(host, signal, attempt, (socket) => socket.destroy()).catch((error: unknown) => {
      throw isClientError(error) || signal.aborted ? toError(error) : describe(error);
    });
}
