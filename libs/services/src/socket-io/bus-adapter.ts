/** The Socket.IO adapter of one namespace. Socket.IO's own cluster protocol runs over the bus. */
import { createHash } from 'node:crypto';
import type { ClusterBus } from '@microcluster/nest';
import type { Namespace } from 'socket.io';
import {
  ClusterAdapterWithHeartbeat,
  type ClusterMessage,
  type ClusterResponse,
} from 'socket.io-adapter';

const TOPIC = 'services.socket-io';

export interface BusAdapterDeps {
  readonly bus: ClusterBus;
  /** Distinguishes several Socket.IO servers of one application, whose namespaces may have the same names. */
  readonly server: string;
  /** An adapter is in this set until it is closed. */
  readonly open: Set<BusAdapter>;
  readonly onPublished: () => void;
  /** Called if a message cannot be sent. The clients of this member still get it. */
  readonly onRejected: (error: unknown) => void;
}

interface Envelope {
  readonly message: ClusterMessage;
  /** Set on a response: the adapter that has asked. */
  readonly requester?: string;
}

export class BusAdapter extends ClusterAdapterWithHeartbeat {
  private readonly topic: string;
  private readonly unsubscribe: () => void;

  constructor(
    namespace: Namespace,
    private readonly deps: BusAdapterDeps,
  ) {
    super(namespace, {});
    deps.open.add(this);
    // A client can choose the name of a dynamic namespace, and a topic has a length limit.
    this.topic = `${TOPIC}.${createHash('sha256').update(`${deps.server}\n${namespace.name}`).digest('base64url')}`;
    this.unsubscribe = deps.bus.on<Envelope>(this.topic, ({ message, requester = this.uid }) => {
      if (requester === this.uid) this.onMessage(message);
    });
  }

  override close(): void {
    super.close();
    this.deps.open.delete(this);
    this.unsubscribe();
  }

  /** Resolves at once, because Socket.IO waits for this before it delivers to the clients of this member. */
  protected override async doPublish(message: ClusterMessage): Promise<string> {
    this.send({ message });
    return '';
  }

  protected override async doPublishResponse(
    requester: string,
    response: ClusterResponse,
  ): Promise<void> {
    this.send({ message: response as unknown as ClusterMessage, requester });
  }

  private send(envelope: Envelope): void {
    try {
      this.deps.bus.emit(this.topic, envelope, { to: 'others' });
      this.deps.onPublished();
    } catch (error) {
      this.deps.onRejected(error);
    }
  }
}
