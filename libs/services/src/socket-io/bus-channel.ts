/** Carries the messages of one Socket.IO server over the bus, and reports the outcome of each. */
import { createHash } from 'node:crypto';
import type { ClusterBus, ClusterState } from '@microcluster/nest';
import type { LoggerService } from '@nestjs/common';
import { LRUCache } from 'lru-cache';
import { describeFailure } from '../common/service-error.js';
import type { Envelope, MessageCodec } from './message-codec.js';
import { PartJoiner, split, type Part } from './message-parts.js';

/** `dropped`: the bus has dropped it for at least one member. `rejected`: it is too large or cannot be encoded. */
type Outcome = 'published' | 'dropped' | 'rejected';

export interface BusChannelDeps {
  readonly bus: ClusterBus;
  readonly cluster: Pick<ClusterState, 'name' | 'trustedMembers'>;
  /** Distinguishes several Socket.IO servers of one application, whose namespaces may have the same names. */
  readonly server: string;
  readonly codec: MessageCodec;
  readonly logger: Pick<LoggerService, 'error'>;
  readonly count: (outcome: Outcome) => void;
}

export class BusChannel {
  /** By namespace. The cache saves a hash for each message. */
  private readonly topics = new LRUCache<string, string>({
    max: 100,
    memoMethod: (namespace) => this.topicOf(namespace),
  });

  constructor(private readonly deps: BusChannelDeps) {}

  /** The other members, except those that the bus has failed to connect to. */
  get reachableMembers(): string[] {
    const { unreachableMembers } = this.deps.bus;
    return this.otherMembers.filter((name) => !unreachableMembers.includes(name));
  }

  /** @returns a function that unsubscribes */
  subscribe(namespace: string, listener: (envelope: Envelope, from: string) => void): () => void {
    const { bus, codec } = this.deps;
    const joiner = new PartJoiner();
    const subscriptions = [
      bus.on('gap', ({ from }) => joiner.discard(from)),
      bus.on<Part>(this.topics.memo(namespace), (part, { from }) => {
        const bytes = joiner.add(from, part);
        if (bytes !== undefined) listener(codec.decode(bytes), from);
      }),
    ];
    return () => subscriptions.forEach((unsubscribe) => unsubscribe());
  }

  /**
   * Encodes and queues the message before it returns. Never throws.
   *
   * @param member the only recipient. Default: all other members.
   */
  send(envelope: Envelope, member?: string): void {
    const { logger, count } = this.deps;
    this.transmit(envelope, member).then(count, (error: unknown) => {
      count('rejected');
      logger.error(
        `A Socket.IO message did not reach the other members: ${describeFailure(error)}`,
      );
    });
  }

  private async transmit(envelope: Envelope, member: string | undefined): Promise<Outcome> {
    if (member === undefined && this.otherMembers.length === 0) return 'published';
    const topic = this.topics.memo(envelope.message.nsp);
    const sends = split(this.deps.codec.encode(envelope)).map((part) =>
      this.emit(topic, part, member),
    );
    // Do not use `await`, which would keep the message in memory while its parts are queued.
    return Promise.all(sends).then((sent) => (sent.every(Boolean) ? 'published' : 'dropped'));
  }

  /** Resolves to whether the bus has sent the message to all recipients. The bus logs what it drops. */
  private async emit(topic: string, data: unknown, member: string | undefined): Promise<boolean> {
    const to = member === undefined ? 'others' : { member };
    let onSettled!: (droppedFor: readonly string[]) => void;
    // No closure refers to `data`, which would keep it in memory while the message is queued.
    const sent = new Promise<boolean>((resolve) => {
      onSettled = (droppedFor) => resolve(droppedFor.length === 0);
    });
    this.deps.bus.emit(topic, data, { to, onSettled });
    return sent;
  }

  private get otherMembers(): string[] {
    const { cluster } = this.deps;
    return cluster.trustedMembers.map(({ name }) => name).filter((name) => name !== cluster.name);
  }

  /** A client can choose the name of a dynamic namespace, and a topic has a length limit. */
  private topicOf(namespace: string): string {
    const hash = createHash('sha256')
      .update(`${this.deps.server}\n${namespace}`)
      .digest('base64url');
    return `services.socket-io.v2.${hash}`;
  }
}
