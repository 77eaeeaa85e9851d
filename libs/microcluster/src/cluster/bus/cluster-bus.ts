/** Messages between the members of a cluster. They never pass through the database. */
import { inRootContext } from '@microcluster/dqlite/internal/root-context';
import type { EventLogger } from '../../errors/log-events.js';
import type { BusTransport } from './bus-transport.js';
import { decodeData, encodeData } from './frames.js';

/** The topic on which the bus reports that messages from a member may have been lost. */
const GAP = 'gap';
const MAX_TOPIC_LENGTH = 200;

/** Where a message comes from. */
export interface ClusterMessageInfo {
  readonly topic: string;
  /** The name of the member that sent it. */
  readonly from: string;
}

/** The data of a `gap` message. */
export interface ClusterGap {
  /** The member whose messages may have been lost. */
  readonly from: string;
}

/** Receives a message. If it throws or rejects, the error is logged. The next message does not wait for it. */
export type ClusterMessageListener<Data = unknown> = (
  data: Data,
  message: ClusterMessageInfo,
) => unknown;

export interface EmitOptions {
  /** The recipients. Default: `all`, which includes this member. */
  readonly to?: 'all' | 'others' | { readonly member: string };
  /**
   * Called once, after the message was sent or dropped for each other recipient, with the members for which it was
   * dropped. A sent message can still be lost if the connection breaks.
   */
  readonly onSettled?: (droppedFor: readonly string[]) => void;
}

export interface ClusterBusDeps {
  readonly transport: Pick<BusTransport, 'send' | 'deliverTo' | 'links'>;
  readonly identity: { readonly name: string };
  readonly logger: Pick<EventLogger, 'error'>;
}

/**
 * Sends messages between members. Inject it anywhere. It delivers each message at most once, and in the order in which
 * its sender emitted it. After a loss, the receiver gets a message on the topic `gap`.
 *
 * @example
 * bus.on('prices.changed', () => prices.clear());
 * bus.emit('prices.changed', { sku: 'A-1' });
 */
export class ClusterBus {
  private readonly listeners = new Map<string, Set<ClusterMessageListener>>();

  /** @internal */
  constructor(private readonly deps: ClusterBusDeps) {
    deps.transport.deliverTo({
      onMessage: (from, topic, data) => this.deliver({ topic, from }, data),
      onGap: (from) => this.deliver({ topic: GAP, from }, encodeData(GAP, { from })),
    });
  }

  /** The members that this member has tried and failed to connect to. It excludes members without a bus. */
  get unreachableMembers(): readonly string[] {
    return [...this.deps.transport.links].flatMap(([name, state]) =>
      state === 'unreachable' ? [name] : [],
    );
  }

  /**
   * Sends a message without waiting for its delivery. Every listener receives its own copy of `data`.
   *
   * @param data JSON values, dates and buffers, up to 4 MiB. `undefined` arrives as `null`.
   * @throws TypeError if the topic or the data is invalid; RangeError if the data is too large
   */
  emit(topic: string, data?: unknown, { to = 'all', onSettled }: EmitOptions = {}): void {
    requireTopic(topic);
    if (topic === GAP) throw new TypeError(`The topic "${GAP}" is reserved; choose another one`);
    const member = recipientOf(to);
    const bytes = encodeData(topic, data);
    const from = this.deps.identity.name;
    const message = { topic, from };
    // Run the caller's callback like a listener, so that it cannot interrupt the transport.
    const settle = (droppedFor: readonly string[]): void => {
      if (onSettled) defer(() => void this.call(message, () => onSettled(droppedFor)));
    };
    if (member === from) settle([]);
    else this.deps.transport.send(topic, bytes, member, settle);
    if (to === 'all' || member === from) {
      // As on other members, a listener runs after `emit` has returned, and outside the sender's transaction.
      defer(() => this.deliver(message, bytes));
    }
  }

  /**
   * Calls `listener` with each message on `topic`.
   *
   * @returns a function that unsubscribes
   */
  on(topic: 'gap', listener: ClusterMessageListener<ClusterGap>): () => void;
  on<Data = unknown>(topic: string, listener: ClusterMessageListener<Data>): () => void;
  on(topic: string, listener: ClusterMessageListener<never>): () => void {
    requireTopic(topic);
    const entry: ClusterMessageListener = (data, message) => listener(data as never, message);
    const listeners = this.listeners.get(topic) ?? new Set();
    this.listeners.set(topic, listeners.add(entry));
    return () => {
      if (listeners.delete(entry) && listeners.size === 0) this.listeners.delete(topic);
    };
  }

  private deliver(message: ClusterMessageInfo, bytes: Uint8Array): void {
    for (const listener of Array.from(this.listeners.get(message.topic) ?? [])) {
      void this.call(message, () => listener(decodeData(bytes), message));
    }
  }

  private async call(message: ClusterMessageInfo, listener: () => unknown): Promise<void> {
    try {
      await inRootContext(listener);
    } catch (error) {
      this.deps.logger.error({ event: 'cluster-message-listener-failed', ...message, error });
    }
  }
}

function defer(work: () => void): void {
  inRootContext(() => queueMicrotask(work));
}

/** @throws TypeError unless `topic` is a valid topic */
export function requireTopic(topic: unknown): void {
  if (typeof topic === 'string' && topic !== '' && topic.length <= MAX_TOPIC_LENGTH) return;
  throw new TypeError(`A topic must be a string of 1 to ${MAX_TOPIC_LENGTH} characters`);
}

function recipientOf(to: NonNullable<EmitOptions['to']>): string | undefined {
  if (to === 'all' || to === 'others') return undefined;
  if (typeof to.member === 'string') return to.member;
  throw new TypeError(`The option "to" must be 'all', 'others' or { member: NAME }`);
}
