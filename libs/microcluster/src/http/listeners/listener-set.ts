/** The open listeners of a daemon, by name: the control socket, the network listeners and the additional servers. */
import { addAbortListener } from 'node:events';
import { chmod, chown } from 'node:fs/promises';
import type { Socket } from 'node:net';
import { timerMs } from '@microcluster/dqlite/time-limit';
import { checkNodeApis } from '../../compat/node/check-node.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { Address, isSocketPath } from '../../protocol/address.js';
import { STATE_LAYOUT } from '../../state/layout.js';
import type { TrustedConnections } from '../../state/trust/trusted-connections.js';
import { MANAGEMENT_LISTENER, UNIX_LISTENER } from '../access/listener-names.js';
import type { InheritedSockets } from './inherited-sockets.js';
import type { ListenerAdapter } from './listener-adapter.js';
import {
  isAccepting,
  listenFailed,
  listenOptionsOf,
  parseAddress,
  requireNotAccepting,
  tryListening,
} from './listen-address.js';
import { DEFAULT_LISTENER_LIMITS, type ListenerLimits } from './listener-limits.js';
import { Listener, type ListenerSettings } from './listener.js';
import type { ListenerKeyPair } from './tls-terminator.js';
import { groupId, openSocket, rejectOpenSocket } from './unix-socket.js';
import type { RoutedRequest } from './request-observer.js';

/** The names of the control socket and the management server among inherited sockets. */
const CONTROL = 'control';
const MANAGEMENT = 'management';

/** Options for opening the control socket. */
export interface UnixListenerOptions {
  /** Path of the socket. */
  readonly path: string;
  /** The name or ID of the group that may use it. Without it, only the daemon's account and root may. */
  readonly group?: string | undefined;
  /** The default drain timeout, in milliseconds. Default 0, which closes connections immediately. */
  readonly drainTimeoutMs?: number;
}

/** Options for opening a TLS cluster listener. */
export interface TlsListenerOptions {
  /** A unique name: `core`, `pre-init`, or the name of an additional server. */
  readonly name: string;
  /** `ip:port`. The port defaults to 8443. */
  readonly address: string;
  readonly keyPair: ListenerKeyPair;
  /** Whether this listener serves the address that a client has dialed. Default: it serves any. */
  readonly isRecipient?: (address: string) => boolean;
  /** The default drain timeout, in milliseconds. Default 0, which closes connections immediately. */
  readonly drainTimeoutMs?: number;
}

/** Options for opening the listener of a public server. */
export interface PublicListenerOptions {
  /** Name of the server. */
  readonly name: string;
  /** `ip:port`, or the path of a Unix socket, which all users of this machine may connect to. */
  readonly address: string;
  /** Without a key pair, the listener serves plain HTTP. */
  readonly keyPair?: ListenerKeyPair;
  /** The default drain timeout, in milliseconds. Default 0, which closes connections immediately. */
  readonly drainTimeoutMs?: number;
}

/** Options for closing a listener. */
export interface CloseListenerOptions {
  /** How long in-flight requests may take to finish, in milliseconds. Default: the listener's drain timeout. */
  readonly drainMs?: number;
}

/** Options that apply to all listeners. */
export interface ListenerSetOptions {
  readonly limits?: Partial<ListenerLimits>;
  /** Whether a certificate fingerprint belongs to a member. Default: always false. */
  readonly isMember?: (fingerprint: string) => boolean;
  /** Closes a member's connections when it is no longer trusted. */
  readonly trusted?: TrustedConnections;
  /** Listening sockets from socket activation. See `InheritedSockets`. */
  readonly inherited?: Pick<InheritedSockets, 'has' | 'descriptorFor'>;
}

/** Opens and closes listeners, all of which pass their requests to one adapter. */
export class ListenerSet {
  private readonly open = new Map<string, Listener>();
  private readonly limits: ListenerLimits;
  /** Listeners that are draining in the background. Their names are free for reuse. */
  private readonly retiring = new Set<Listener>();
  private dqliteHandler: ((socket: Socket, head: Buffer) => void) | undefined;

  /**
   * @param sink the adapter that handles the requests
   * @throws MicroclusterError `INCOMPATIBLE_DEPENDENCY` if this version of Node is not supported
   */
  constructor(
    private readonly sink: ListenerAdapter,
    private readonly options: ListenerSetOptions = {},
  ) {
    checkNodeApis();
    this.limits = { ...DEFAULT_LISTENER_LIMITS, ...options.limits };
  }

  /**
   * Sets the handler for connections that offer the dqlite ALPN protocol. It receives them before the TLS handshake. It
   * applies to listeners that are opened later.
   */
  onDqliteSocket(handler: (socket: Socket, head: Buffer) => void): void {
    this.dqliteHandler = handler;
  }

  /** Whether a listener of that name is open. */
  has(name: string): boolean {
    return this.open.has(name);
  }

  /** The bound address of a listener, or `undefined` if it is not open. */
  addressOf(name: string): string | undefined {
    return this.open.get(name)?.address;
  }

  /** The bound addresses of the public servers. */
  get publicAddresses(): string[] {
    return [...this.open.values()].filter(({ isPublic }) => isPublic).map(({ address }) => address);
  }

  /**
   * Opens the control socket (protocol.md, "State directory"). At no point can an account other than its owner connect,
   * unless it is in `group`. An inherited socket is used unchanged, but must not be open to all users.
   *
   * @throws MicroclusterError `SOCKET_ALREADY_RUNNING`, `SOCKET_GROUP_UNKNOWN`, `SOCKET_LISTEN_FAILED`
   */
  async openUnix({ path, group, drainTimeoutMs = 0 }: UnixListenerOptions): Promise<void> {
    if (this.options.inherited?.has((bound) => bound === path)) await rejectOpenSocket(path);
    const fd = this.options.inherited?.descriptorFor(CONTROL, (bound) => bound === path);
    const gid = fd === undefined && group ? await groupId(group) : undefined;
    const listener = this.create({ name: UNIX_LISTENER, drainTimeoutMs });
    await openSocket(listener, path, fd, async () => {
      if (gid !== undefined) await chown(path, process.getuid?.() ?? -1, gid);
      await chmod(path, gid === undefined ? STATE_LAYOUT.controlSocket.mode : 0o660);
    });
    this.open.set(UNIX_LISTENER, listener);
  }

  /**
   * Opens a network listener (protocol.md, "Listeners").
   *
   * @throws MicroclusterError `LISTENER_NAME_TAKEN`, `INVALID_LISTEN_ADDRESS`, `INVALID_KEY_PAIR`,
   *   `LISTENER_ALREADY_RUNNING`, `LISTEN_FAILED`
   */
  async openTls(options: TlsListenerOptions): Promise<void> {
    await this.openNetwork(options);
  }

  /**
   * Opens the listener of a public server, with TLS or plain HTTP.
   *
   * @throws the same errors as {@link openTls}, or for a Unix socket `SOCKET_ALREADY_RUNNING` and
   * `SOCKET_LISTEN_FAILED`
   */
  async openPublic(options: PublicListenerOptions): Promise<void> {
    if (!isSocketPath(options.address)) {
      await this.openNetwork(options, true);
      return;
    }
    const { name, address: path, drainTimeoutMs = 0 } = options;
    const listener = this.create({ name, drainTimeoutMs, isPublic: true });
    const fd = this.options.inherited?.descriptorFor(name, (bound) => bound === path);
    await openSocket(listener, path, fd, async () => chmod(path, 0o666));
    this.open.set(name, listener);
  }

  /**
   * Opens the listener of the management server, which requests no client certificate.
   *
   * @throws the same errors as {@link openTls}
   */
  async openManagement(options: Pick<PublicListenerOptions, 'address' | 'keyPair'>): Promise<void> {
    await this.openNetwork({ ...options, name: MANAGEMENT_LISTENER });
  }

  private async openNetwork(
    options: PublicListenerOptions & Pick<TlsListenerOptions, 'isRecipient'>,
    isPublic = false,
  ): Promise<void> {
    const { name, keyPair, isRecipient, drainTimeoutMs = 0 } = options;
    const address = parseAddress(options.address);
    const listener = this.create({
      name,
      drainTimeoutMs,
      isPublic,
      isRecipient,
      ...(keyPair !== undefined && { keyPair }),
    });
    const socketName = name === MANAGEMENT_LISTENER ? MANAGEMENT : name;
    const fd = this.options.inherited?.descriptorFor(socketName, (bound) =>
      canServe(bound, address),
    );
    if (fd === undefined) await requireNotAccepting(address);
    try {
      await listener.open(fd === undefined ? listenOptionsOf(address) : { fd });
    } catch (cause) {
      throw listenFailed(cause);
    }
    this.open.set(name, listener);
  }

  /**
   * Checks that a listener could be opened on an address, without keeping the address.
   *
   * @throws the same errors for the address as {@link openTls}
   */
  async requireFree(text: string): Promise<void> {
    if (isSocketPath(text)) {
      if (await isAccepting({ path: text })) {
        throw new MicroclusterError('SOCKET_ALREADY_RUNNING', { path: text });
      }
      return;
    }
    const address = parseAddress(text);
    const { inherited } = this.options;
    if (inherited?.has((bound) => canServe(bound, address))) return;
    await requireNotAccepting(address);
    try {
      await tryListening(listenOptionsOf(address));
    } catch (cause) {
      throw listenFailed(cause);
    }
  }

  /**
   * The key pair that an open listener presents.
   *
   * @internal
   */
  keyPairOf(name: string): ListenerKeyPair | undefined {
    return this.open.get(name)?.keyPair;
  }

  /** The key pairs of the management server and the public servers, by listener. */
  keyPairsForBrowsers(): [name: string, keyPair: ListenerKeyPair][] {
    return [...this.open].flatMap(([name, { isPublic, keyPair }]) =>
      keyPair !== undefined && (isPublic || name === MANAGEMENT_LISTENER) ? [[name, keyPair]] : [],
    );
  }

  /**
   * Presents a different certificate on new connections. Open connections are not affected.
   *
   * @throws MicroclusterError `LISTENER_UNKNOWN`, or `INVALID_KEY_PAIR`, in which case the current key pair stays in
   * use
   */
  setKeyPair(name: string, keyPair: ListenerKeyPair): void {
    const listener = this.open.get(name);
    if (listener === undefined) throw new MicroclusterError('LISTENER_UNKNOWN', { name });
    listener.setKeyPair(keyPair);
  }

  /**
   * Closes one listener. It stops accepting immediately, waits for in-flight requests, and destroys the remaining
   * connections.
   *
   * A request handler must not await the closing of its own listener. Use {@link retire} for that.
   *
   * @returns the number of connections that were destroyed, or 0 if the listener is not open
   */
  async close(name: string, options: CloseListenerOptions = {}): Promise<number> {
    const listener = this.open.get(name);
    if (listener === undefined) return 0;
    this.open.delete(name);
    return listener.close(options.drainMs);
  }

  /** The requests that are in flight on all listeners. */
  requests(): RoutedRequest[] {
    return [...this.open.values()].flatMap((listener) => listener.requests());
  }

  /**
   * Waits for the requests that are in flight on a listener, and destroys the connections of any that exceed the
   * timeout. The listener stays open. It does not wait for later requests, for event streams, or for requests that are
   * exempt from draining.
   *
   * @param timeoutMs how long to wait, in milliseconds. With 0, it does nothing.
   * @returns the number of connections that were destroyed, or 0 if the listener is not open
   */
  async waitForRequests(name: string, timeoutMs: number): Promise<number> {
    return (await this.open.get(name)?.waitForRequests(timeoutMs)) ?? 0;
  }

  /**
   * Drains the connections that clients have made to one of this machine's IPs, and rejects later ones. The listeners
   * keep serving at all other IPs.
   */
  async stopServingAt(ip: string, drainMs: number): Promise<void> {
    const listeners = [...this.open.values(), ...this.retiring];
    await Promise.all(listeners.map((listener) => listener.stopServingAt(ip, drainMs)));
  }

  /**
   * Like {@link close}, but drains in the background. The name and the address are free immediately. {@link closeAll}
   * waits for the drain, and may shorten it.
   *
   * @param after starts the drain timeout. Default: it starts now.
   */
  retire(name: string, options: CloseListenerOptions = {}, after?: AbortSignal): void {
    const listener = this.open.get(name);
    if (listener === undefined) return;
    this.open.delete(name);
    this.retiring.add(listener);
    const drainMs = after === undefined ? options.drainMs : timerMs(Infinity);
    void listener.close(drainMs).finally(() => this.retiring.delete(listener));
    if (after !== undefined) addAbortListener(after, () => void listener.close(options.drainMs));
  }

  /**
   * Closes all listeners. The drain timeout in `options` also caps the remaining time of retired listeners.
   *
   * @returns the number of connections that were destroyed
   */
  async closeAll(options: CloseListenerOptions = {}): Promise<number> {
    const listeners = [...this.open.values(), ...this.retiring];
    this.open.clear();
    const destroyed = await Promise.all(
      listeners.map((listener) => listener.close(options.drainMs)),
    );
    return destroyed.reduce((sum, count) => sum + count, 0);
  }

  private create(
    settings: Omit<ListenerSettings, 'limits' | 'sink' | 'onDqlite' | 'isMember' | 'trusted'>,
  ): Listener {
    if (this.open.has(settings.name)) {
      throw new MicroclusterError('LISTENER_NAME_TAKEN', { name: settings.name });
    }
    return new Listener({
      ...settings,
      limits: this.limits,
      sink: this.sink,
      onDqlite: this.dqliteHandler,
      isMember: this.options.isMember ?? (() => false),
      trusted: this.options.trusted,
    });
  }
}

/** A member with a host name asks for `[::]`, which cannot be bound while the service manager holds `0.0.0.0`. */
function canServe(inherited: string, wanted: Address): boolean {
  const bound = Address.tryParse(inherited);
  if (bound === undefined) return false;
  return (
    bound.covers(wanted) || (bound.isWildcard && wanted.isWildcard && bound.port === wanted.port)
  );
}
