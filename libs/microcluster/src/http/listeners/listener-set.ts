/** All open listeners of a daemon by name: the control socket, the network ones, additional servers. */
import { chmod, chown } from 'node:fs/promises';
import type { Socket } from 'node:net';
import { checkNodeApis } from '../../compat/node/check-node.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { Address, isSocketPath } from '../../protocol/address.js';
import { UNIX_LISTENER } from '../access/listener-names.js';
import type { RequestTaker } from './http-front.js';
import {
  isAccepting,
  listenFailed,
  parseAddress,
  refuseAccepting,
  tryListening,
} from './listen-address.js';
import { DEFAULT_LISTENER_LIMITS, type ListenerLimits } from './listener-limits.js';
import { Listener } from './listener.js';
import type { ListenerKeyPair } from './tls-terminator.js';
import { groupId, openSocket } from './unix-socket.js';

/** What the control socket is called among inherited ones. */
const CONTROL = 'control';

/** Where and how the control socket is opened. */
export interface UnixListenerOptions {
  /** Path of the socket. */
  readonly path: string;
  /** Name or number of the group that may use it. Default: the group of the process. */
  readonly group?: string | undefined;
  /** Default for closing, milliseconds. Default 0: cut at once. */
  readonly drainTimeoutMs?: number;
}

/** Where and how a network listener is opened. */
export interface TlsListenerOptions {
  /** Unique; `core`, `pre-init`, or the name of an additional server. */
  readonly name: string;
  /** `ip:port`; a missing port is 8443. */
  readonly address: string;
  readonly keyPair: ListenerKeyPair;
  /** Default for closing, milliseconds. Default 0: cut at once. */
  readonly drainTimeoutMs?: number;
}

/** Where and how a public listener is opened. */
export interface PublicListenerOptions {
  /** Name of the server. */
  readonly name: string;
  /** `ip:port`, or the path of a unix socket, which everybody on this machine may then use. */
  readonly address: string;
  /** Default: none, plain HTTP. */
  readonly keyPair?: ListenerKeyPair;
  /** Default for closing, milliseconds. Default 0: cut at once. */
  readonly drainTimeoutMs?: number;
}

/** How a listener is closed. */
export interface CloseListenerOptions {
  /** How long requests in flight may finish, milliseconds; default as it was opened with. */
  readonly drainMs?: number;
}

/** Settings of the set. */
export interface ListenerSetOptions {
  readonly limits?: Partial<ListenerLimits>;
  /** Whether a certificate, by its fingerprint, is a member's. Default: none is. */
  readonly isMember?: (fingerprint: string) => boolean;
  /** Listening sockets that exist already; see `InheritedSockets`. */
  readonly inherited?: {
    has(isMeant: (address: string) => boolean): boolean;
    descriptorFor(name: string, isMeant: (address: string) => boolean): number | undefined;
  };
}

/** Opens and closes listeners, all of which serve one adapter. */
export class ListenerSet {
  private readonly open = new Map<string, Listener>();
  private readonly limits: ListenerLimits;
  /** Those whose drain nobody waits for; they have no name any more. */
  private readonly retiring = new Set<Listener>();
  private takeDqlite: ((socket: Socket, head: Buffer) => void) | undefined;

  /**
   * @param sink the adapter that answers
   * @param options limits, and what is there already
   */
  constructor(
    private readonly sink: RequestTaker,
    private readonly options: ListenerSetOptions = {},
  ) {
    checkNodeApis();
    this.limits = { ...DEFAULT_LISTENER_LIMITS, ...options.limits };
  }

  /** Listeners that open from now on give `take` the connections that offer our ALPN name, before TLS has begun. */
  onDqliteSocket(take: (socket: Socket, head: Buffer) => void): void {
    this.takeDqlite = take;
  }

  /** Whether a listener of that name is open. */
  has(name: string): boolean {
    return this.open.has(name);
  }

  /** The address it is bound to; `undefined` when it is not open. */
  addressOf(name: string): string | undefined {
    return this.open.get(name)?.address;
  }

  /**
   * Opens the control socket (protocol.md, "State directory"): never accessible to others than its owner and group.
   * An inherited one is taken as it is.
   *
   * @throws MicroclusterError `SOCKET_ALREADY_RUNNING`, `SOCKET_GROUP_UNKNOWN`, `SOCKET_LISTEN_FAILED`
   */
  async openUnix({ path, group, drainTimeoutMs = 0 }: UnixListenerOptions): Promise<void> {
    const listener = this.create({ name: UNIX_LISTENER, drainTimeoutMs });
    const fd = this.options.inherited?.descriptorFor(CONTROL, (bound) => bound === path);
    const gid = fd === undefined && group ? await groupId(group) : undefined;
    await openSocket(listener, path, fd, async () => {
      if (gid !== undefined) await chown(path, process.getuid?.() ?? -1, gid);
      await chmod(path, 0o660);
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
   * Opens a listener that serves the whole application to everybody, over TLS or plain HTTP.
   *
   * @throws as {@link openTls}, and `SOCKET_ALREADY_RUNNING`, `SOCKET_LISTEN_FAILED` for a path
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

  private async openNetwork(options: PublicListenerOptions, isPublic = false): Promise<void> {
    const { name, keyPair, drainTimeoutMs = 0 } = options;
    const address = parseAddress(options.address);
    const listener = this.create({
      name,
      drainTimeoutMs,
      isPublic,
      ...(keyPair !== undefined && { keyPair }),
    });
    const fd = this.options.inherited?.descriptorFor(
      name,
      (bound) => Address.tryParse(bound)?.covers(address) === true,
    );
    if (fd === undefined) await refuseAccepting(address);
    try {
      await listener.open(fd === undefined ? { host: address.host, port: address.port } : { fd });
    } catch (cause) {
      throw listenFailed(cause);
    }
    this.open.set(name, listener);
  }

  /**
   * Tries whether an address could be listened on, without keeping it.
   *
   * @throws as {@link openTls} does for the address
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
    if (inherited?.has((bound) => Address.tryParse(bound)?.covers(address) === true)) return;
    await refuseAccepting(address);
    try {
      await tryListening({ host: address.host, port: address.port });
    } catch (cause) {
      throw listenFailed(cause);
    }
  }

  /**
   * Shows another certificate on new connections; open ones keep theirs.
   *
   * @throws MicroclusterError `LISTENER_UNKNOWN`, or `INVALID_KEY_PAIR`, which leaves the good pair in place
   */
  setKeyPair(name: string, keyPair: ListenerKeyPair): void {
    const listener = this.open.get(name);
    if (listener === undefined) throw new MicroclusterError('LISTENER_UNKNOWN', { name });
    listener.setKeyPair(keyPair);
  }

  /**
   * Closes one listener: stops accepting at once, waits for requests in flight, cuts the rest.
   *
   * A request must not wait for the close of the listener that it came in on; {@link retire} is for that.
   *
   * @returns how many connections were cut; 0 when no such listener is open
   */
  async close(name: string, options: CloseListenerOptions = {}): Promise<number> {
    const listener = this.open.get(name);
    if (listener === undefined) return 0;
    this.open.delete(name);
    return listener.close(options.drainMs);
  }

  /**
   * Lets the requests that are in flight on a listener finish, and cuts those that take longer. The listener stays
   * open. Requests that come later are not waited for, nor those that outlast a drain or have no end of their own.
   *
   * @param limitMs how long to wait, milliseconds; 0 neither waits nor cuts
   * @returns how many connections were cut; 0 when no such listener is open
   */
  async settle(name: string, limitMs: number): Promise<number> {
    return (await this.open.get(name)?.settle(limitMs)) ?? 0;
  }

  /**
   * As {@link close}, but only begins it: the name and the address are free at once. {@link closeAll} waits for
   * its end, and may bring it nearer.
   */
  retire(name: string, options: CloseListenerOptions = {}): void {
    const listener = this.open.get(name);
    if (listener === undefined) return;
    this.open.delete(name);
    this.retiring.add(listener);
    void listener.close(options.drainMs).finally(() => this.retiring.delete(listener));
  }

  /**
   * Closes all listeners. Retiring ones get no more time than the others, however much they were given before.
   *
   * @returns how many connections were cut
   */
  async closeAll(options: CloseListenerOptions = {}): Promise<number> {
    const listeners = [...this.open.values(), ...this.retiring];
    this.open.clear();
    const cut = await Promise.all(listeners.map((listener) => listener.close(options.drainMs)));
    return cut.reduce((sum, count) => sum + count, 0);
  }

  private create(settings: {
    readonly name: string;
    readonly keyPair?: ListenerKeyPair;
    readonly drainTimeoutMs: number;
    readonly isPublic?: boolean;
  }): Listener {
    if (this.open.has(settings.name)) {
      throw new MicroclusterError('LISTENER_NAME_TAKEN', { name: settings.name });
    }
    return new Listener({
      ...settings,
      limits: this.limits,
      sink: this.sink,
      onDqlite: this.takeDqlite,
      isMember: this.options.isMember ?? (() => false),
    });
  }
}
