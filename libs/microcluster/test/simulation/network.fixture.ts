/** The network between simulated members: the real client, whose requests pass through the scheduler. */
import { MicroclusterClient } from '../../src/client/microcluster-client.js';
import { MicroclusterClientError } from '../../src/errors/client-error.js';
import { isMicroclusterError } from '../../src/errors/microcluster-error.js';
import { EffectFailed, type Incarnation, type Scheduler } from './scheduler.fixture.js';

/** A request as the listener receives it. */
export interface SimulatedRequest {
  /** The method and path. */
  readonly call: string;
  readonly query: Readonly<Record<string, unknown>>;
  readonly body: unknown;
  readonly isNotification: boolean;
  /** The caller's certificate. */
  readonly certificate: string;
}

/** A member that handles requests. */
export interface Listener {
  readonly incarnation: Incarnation;
  /** @throws MicroclusterError which becomes the error response */
  handle(request: SimulatedRequest): Promise<unknown>;
}

/** The calling member and its environment. */
export interface Caller {
  readonly scheduler: Scheduler;
  readonly incarnation: Incarnation;
  readonly identity: { readonly certificate: string; readonly privateKey: string };
  /** Returns the listener at an address, if there is one. */
  readonly listenerAt: (address: string) => Listener | undefined;
}

type Reply = { readonly metadata: unknown } | { readonly error: unknown };

/** A client whose requests and responses may be lost, and whose server may die before it responds. */
export class SimulatedClient extends MicroclusterClient {
  readonly #caller: Caller;
  readonly #address: string;

  constructor(caller: Caller, address: string) {
    super({ address, identity: caller.identity, trusted: caller.identity.certificate });
    this.#caller = caller;
    this.#address = address;
  }

  override async request(
    ...[method, path, options = {}]: Parameters<MicroclusterClient['request']>
  ): Promise<unknown> {
    const { scheduler, incarnation, identity, listenerAt } = this.#caller;
    const call = `${method} ${path}`;
    const request: SimulatedRequest = {
      call,
      query: options.query ?? {},
      body: options.body,
      isNotification: options.notification ?? false,
      certificate: identity.certificate,
    };
    try {
      const begun = await scheduler.effect(incarnation, call, () => {
        const listener = listenerAt(this.#address);
        if (listener === undefined) throw new EffectFailed(call, 'failed');
        return { reply: replyOf(listener, request) };
      });
      const reply = await begun.reply;
      await scheduler.effect(incarnation, `the response to ${call}`, () => undefined);
      if ('error' in reply) throw reply.error;
      return reply.metadata;
    } catch (error) {
      throw failureOf(call, error);
    }
  }
}

async function replyOf(listener: Listener, request: SimulatedRequest): Promise<Reply> {
  const died = listener.incarnation.over.then((): Reply => ({
    error: MicroclusterClientError.local('DISCONNECTED', 'the member died'),
  }));
  const handled = listener.handle(request).then(
    (metadata): Reply => ({ metadata }),
    (error: unknown): Reply => ({ error: repliedWith(error) }),
  );
  return Promise.race([died, handled]);
}

function repliedWith(error: unknown): MicroclusterClientError {
  if (error instanceof MicroclusterClientError) return error;
  const text = error instanceof Error ? error.message : String(error);
  return MicroclusterClientError.replied(isMicroclusterError(error) ? error.status : 500, text);
}

function failureOf(call: string, error: unknown): Error {
  if (!(error instanceof EffectFailed)) return error instanceof Error ? error : new Error(call);
  const code = error.outcome === 'failed' ? 'UNREACHABLE' : 'TIMEOUT';
  return MicroclusterClientError.local(code, error.message, error);
}
