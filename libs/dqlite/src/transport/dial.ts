/** Opens streams that speak dqlite to the node at an address: over TCP, TLS, or a member's Core API port. */
import type { X509Certificate } from 'node:crypto';
import { connect as connectNet, type Socket } from 'node:net';
import { finished, type Duplex } from 'node:stream';
import {
  connect as connectTlsSocket,
  createSecureContext,
  type SecureContext,
  type TLSSocket,
} from 'node:tls';
import { addAbortHandler, removeAbortHandler } from '../abort-handlers.js';
import { connectToHost, recipientProtocols } from '../dialing/index.js';
import { DqliteError, errorMessage, isDqliteError, toError } from '../errors/index.js';
import { parseHostAndPort } from '../native/socket-address.js';
import type { TlsIdentity } from '../node-host.js';
import { clearTimeout, setTimeout } from '../timers.js';
import {
  firstDnsName,
  fingerprintOf,
  isWithinDates,
  parseCertificate,
  type Fingerprint,
} from './certificates.js';
import { DQLITE_ALPN, parseUpgradeResponse, upgradeRequest } from './upgrade.js';

export interface TlsDialOptions {
  /** `host:port`. */
  readonly address: string;
  /** In a tunnel, the address of the member to reach. A Nest member with another address rejects the connection. */
  readonly recipient?: string;
  /** The certificate and key to present. */
  readonly identity: TlsIdentity;
  /** PEM of the only certificate that the peer may present; several during a rotation. */
  readonly trusted: string | readonly string[];
  readonly signal: AbortSignal;
}

export const SOCKET_OPTIONS = {
  noDelay: true,
  keepAlive: true,
  keepAliveInitialDelay: 3_000,
  allowHalfOpen: true,
} as const;
/** How long to wait for the response to an upgrade request after the dial was canceled. */
const CANCELED_UPGRADE_TIMEOUT_MS = 10_000;
const contexts = new WeakMap<TlsIdentity, SecureContext>();

/** Dials plain TCP with no-delay and keep-alive. @throws DqliteError `CONNECTION_LOST`, `ABORTED` */
export async function dialTcp(address: string, signal: AbortSignal): Promise<Duplex> {
  const { stream } = await connectTo(address, signal, async (socket, attempt) => {
    await established(socket, 'connect', attempt);
    return { stream: socket };
  });
  return stream;
}

/**
 * Dials dqlite over TLS, for use without a Core API (dqlite-protocol.md, "Connections"): the peer's certificate
 * must be the trusted one or be signed by it.
 *
 * @throws DqliteError `CONNECTION_LOST`, `ABORTED`
 */
export function dialTls(options: TlsDialOptions): Promise<TLSSocket> {
  return connectSigned(options, []);
}

/** Like {@link dialTls}, but offers the ALPN names in `protocols`. */
export async function connectSigned(
  { address, identity, trusted, signal }: TlsDialOptions,
  protocols: readonly string[],
): Promise<TLSSocket> {
  const ca = typeof trusted === 'string' ? [trusted] : trusted;
  const name = firstDnsName(certificateFrom(ca[0], address));
  const { stream } = await connectTo(address, signal, async (raw, attempt) => {
    const socket = connectTlsSocket({
      socket: raw,
      cert: identity.certificate,
      key: identity.privateKey,
      ca: [...ca],
      minVersion: 'TLSv1.2',
      ALPNProtocols: [...protocols],
      ...(name === undefined ? { host: parseHostAndPort(address)?.host } : { servername: name }),
    });
    await established(socket, 'secureConnect', attempt);
    return { stream: socket };
  });
  return stream;
}

/**
 * Dials a member's dqlite engine through its Core API port (protocol.md, "Database tunnel"). It uses TLS 1.3 and pins
 * the peer to the cluster certificate. Nest members select the ALPN name and speak dqlite immediately. Other members
 * get an HTTP upgrade request.
 *
 * @throws DqliteError `CONNECTION_LOST` with the reason, or `ABORTED`
 */
export async function dialTunnel(options: TlsDialOptions): Promise<TLSSocket> {
  return (await dialPinned(options)).stream;
}

/** A connection, and the fingerprint of the certificate that the peer presented. */
export interface PinnedConnection {
  readonly stream: TLSSocket;
  readonly fingerprint: Fingerprint;
}

/** Like {@link dialTunnel}, but also returns the peer's fingerprint. */
export async function dialPinned(options: TlsDialOptions): Promise<PinnedConnection> {
  const { address, signal } = options;
  const connection = await connectPinned(options, [DQLITE_ALPN, 'http/1.1']);
  const { stream } = connection;
  if (stream.alpnProtocol === DQLITE_ALPN) return connection;
  try {
    await upgrade(stream, address, signal);
    return connection;
  } catch (error) {
    if (isDqliteError(error, 'ABORTED')) closeAfterResponse(stream);
    else stream.destroy();
    throw lost(address, error);
  }
}

/** Completes the TLS handshake of a tunnel, in which it offers the ALPN names in `protocols`. */
export async function connectPinned(
  options: TlsDialOptions,
  protocols: readonly string[],
): Promise<PinnedConnection> {
  const { address, identity, signal } = options;
  const trusted = typeof options.trusted === 'string' ? [options.trusted] : options.trusted;
  const pins = trusted.map((pem) => certificateFrom(pem, address));
  const name = pins[0] === undefined ? undefined : firstDnsName(pins[0]);
  return connectTo(address, signal, async (raw, attempt) => {
    const socket = connectTlsSocket({
      socket: raw,
      secureContext: contextOf(identity),
      // The pin check below replaces chain and host name verification. No data is sent before it passes.
      rejectUnauthorized: false,
      minVersion: 'TLSv1.3',
      ALPNProtocols: [...protocols, ...recipientProtocols(options.recipient)],
      ...(name === undefined ? {} : { servername: name }),
    });
    await established(socket, 'secureConnect', attempt);
    try {
      return { stream: socket, fingerprint: checkPin(socket, pins) };
    } catch (error) {
      socket.destroy();
      throw error;
    }
  });
}

/** The secure context for a key pair, cached per object. */
export function contextOf(identity: TlsIdentity): SecureContext {
  let context = contexts.get(identity);
  if (context === undefined) {
    context = createSecureContext({
      cert: identity.certificate,
      key: identity.privateKey,
      minVersion: 'TLSv1.3',
    });
    contexts.set(identity, context);
  }
  return context;
}

/** Opens a TCP connection to each IP of `address` in turn, until `handshake` succeeds on one. */
async function connectTo<T extends { readonly stream: Duplex }>(
  address: string,
  signal: AbortSignal,
  handshake: (socket: Socket, signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const target = parseHostAndPort(address);
  if (target === undefined) throw lost(address, new Error('it is not host:port'));
  if (signal.aborted) throw aborted(address, signal);
  const connect = async (host: string, attempt: AbortSignal): Promise<T> => {
    const socket = connectNet({ ...SOCKET_OPTIONS, host, port: target.port });
    try {
      return await handshake(socket, attempt);
    } catch (error) {
      socket.destroy();
      throw error;
    }
  };
  try {
    return await connectToHost(target.host, signal, connect, ({ stream }) => stream.destroy());
  } catch (error) {
    throw signal.aborted ? aborted(address, signal) : lost(address, error);
  }
}

function established(
  socket: Socket,
  event: 'connect' | 'secureConnect',
  signal: AbortSignal,
): Promise<void> {
  return new Promise((resolve, reject) => {
    const settle = () => {
      removeAbortHandler(signal, onAbort);
      socket.off(event, onReady).off('error', fail).off('close', onClose);
    };
    const fail = (error: Error) => {
      settle();
      // Ignore later errors, which would otherwise be unhandled 'error' events.
      socket.on('error', () => undefined).destroy();
      reject(error);
    };
    const onReady = () => {
      settle();
      resolve();
    };
    const onClose = () => fail(new Error('the peer closed it'));
    const onAbort = () => fail(toError(signal.reason));
    addAbortHandler(signal, onAbort);
    socket.once(event, onReady).once('error', fail).once('close', onClose);
  });
}

function checkPin(socket: TLSSocket, pins: readonly X509Certificate[]): Fingerprint {
  const peer = socket.getPeerX509Certificate();
  if (peer === undefined) throw new Error('the peer presented no certificate');
  const fingerprint = fingerprintOf(peer);
  if (!pins.some((pin) => fingerprintOf(pin) === fingerprint)) {
    throw new Error(`the peer presented certificate ${fingerprint}, which is not the cluster's`);
  }
  if (!isWithinDates(peer)) throw new Error('the cluster certificate is not valid today');
  return fingerprint;
}

async function upgrade(socket: TLSSocket, address: string, signal: AbortSignal): Promise<void> {
  socket.write(upgradeRequest(address));
  let received = Buffer.alloc(0);
  await new Promise<void>((resolve, reject) => {
    const settle = () => {
      removeAbortHandler(signal, onAbort);
      socket.off('readable', onReadable).off('error', fail);
      stopWatching();
    };
    const fail = (error: unknown) => {
      settle();
      socket.on('error', () => undefined);
      reject(toError(error));
    };
    // Use read(), because a stream that was flowing and then paused does not resume for the next 'data' listener.
    const onReadable = () => {
      for (let chunk: unknown = socket.read(); chunk !== null; chunk = socket.read()) {
        if (Buffer.isBuffer(chunk)) received = Buffer.concat([received, chunk]);
      }
      try {
        const length = parseUpgradeResponse(received);
        if (length === undefined) return;
        settle();
        if (received.length > length) socket.unshift(received.subarray(length));
        resolve();
      } catch (error) {
        fail(error);
      }
    };
    const onClose = () =>
      fail(new Error('the peer closed it before responding to the upgrade request'));
    const onAbort = () => fail(aborted(address, signal));
    addAbortHandler(signal, onAbort);
    socket.on('readable', onReadable).on('error', fail);
    const stopWatching = finished(socket, { writable: false }, onClose);
    if (signal.aborted) onAbort();
  });
}

/**
 * A Go member exits if it cannot send its upgrade response, so wait for the response before closing, even after a
 * cancellation.
 */
function closeAfterResponse(socket: TLSSocket): void {
  const close = (): void => void socket.destroy();
  const timer = setTimeout(close, CANCELED_UPGRADE_TIMEOUT_MS).unref();
  socket
    .once('data', close)
    .once('end', close)
    .once('close', () => clearTimeout(timer));
  socket.on('error', close);
}

function certificateFrom(pem: string | undefined, address: string): X509Certificate {
  try {
    return parseCertificate(pem ?? '');
  } catch (cause) {
    throw lost(address, new Error('the trusted certificate cannot be read', { cause }));
  }
}

function lost(address: string, cause: unknown): DqliteError {
  if (cause instanceof DqliteError) return cause;
  const reason = errorMessage(cause);
  return new DqliteError('CONNECTION_LOST', { address, reason }, { cause });
}

function aborted(address: string, signal: AbortSignal): DqliteError {
  return new DqliteError('ABORTED', { what: `Dialing ${address}` }, { cause: signal.reason });
}
