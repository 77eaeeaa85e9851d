/** Connects to the command's daemon, with the command's timeout. */
import type {
  FollowEventsOptions,
  Microcluster,
  MicroclusterClient,
  MicroclusterClientError,
  MicroclusterControl,
  RequestOptions as ClientRequestOptions,
  StreamedEvent,
} from '@microcluster/nest/client';
import type { ZodType } from 'zod';
import { assertAddress } from './address.js';
import { CommandTimeoutError } from './command-timeout.js';
import { InterruptedError } from './errors.js';
import type { Settings } from './settings.js';

const UNKNOWN = 'The request may or may not have taken effect (OUTCOME_UNKNOWN)';

export type Method = 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';

export interface RequestOptions extends Pick<ClientRequestOptions, 'accept' | 'headers'> {
  readonly body?: unknown;
  readonly query?: Readonly<Record<string, string>>;
  /** Called with the age of the response in seconds, if the daemon returns stale data. */
  readonly onAge?: (seconds: number) => void;
}

type RequestArguments = Parameters<Connection['request']>;

/** Sends requests to one daemon. */
export interface Connection {
  /** Returns the unvalidated `metadata` of the response. */
  request(method: Method, path: string, options?: RequestOptions): Promise<unknown>;
  /** Streams cluster events. The request timeout does not apply to the open stream. */
  events(options: FollowEventsOptions): AsyncGenerator<StreamedEvent, void, void>;
}

/** Returns the client for the management server of `--url`, or for the state directory. */
export async function appOf(settings: Settings): Promise<MicroclusterControl> {
  return settings.remote ?? localAppOf(settings);
}

/** Returns the client for the state directory. The command must declare that it needs one. */
export async function localAppOf({ stateDir }: Settings): Promise<Microcluster> {
  const client = await import('@microcluster/nest/client');
  return new client.Microcluster(stateDir);
}

/** Calls `work` with a client for the command's daemon, and with the daemon's name for error messages. */
async function withClient<T>(
  settings: Settings,
  work: (client: MicroclusterClient, target: string) => Promise<T>,
): Promise<T> {
  const { address, remote } = settings;
  if (remote !== undefined) return remote.withClient((client) => work(client, remote.url));
  if (address !== undefined) assertAddress(address);
  const app = await localAppOf(settings);
  if (address === undefined)
    return app.withClient((client) => work(client, `the control socket ${app.socketPath}`));
  const client = await app.remoteClient(address);
  try {
    return await work(client, address);
  } finally {
    await client.close();
  }
}

/**
 * Runs `work` with a connection to the command's daemon, and closes it afterwards.
 *
 * @throws Error with the daemon's message if it rejects a request, or with the reason why it is unreachable
 */
export async function withDaemon<T>(
  settings: Settings,
  work: (connection: Connection) => Promise<T>,
): Promise<T> {
  const { isClientError } = await import('@microcluster/nest/client');
  const { terminal, timeoutMs, verbose, signal } = settings;
  return withClient(settings, (client, target) =>
    work({
      async request(method, path, { onAge, ...options } = {}) {
        const isSent = !signal.aborted;
        if (verbose) terminal.err(`${method} ${path}\n`);
        const onHeaders: ClientRequestOptions['onHeaders'] = ({ age }) => {
          if (age !== undefined) onAge?.(Number(age));
        };
        try {
          return await client.request(method, path, { ...options, timeoutMs, signal, onHeaders });
        } catch (error) {
          if (signal.reason instanceof CommandTimeoutError) {
            const what = `${target} did not respond to ${method} ${path}`;
            const isUnknown = isClientError(error) && error.reason === 'OUTCOME_UNKNOWN';
            throw new CommandTimeoutError(isUnknown ? `${UNKNOWN}: ${what}` : what, timeoutMs, {
              cause: error,
            });
          }
          if (isSent && signal.aborted && method !== 'GET') throw new InterruptedError(error);
          if (!isClientError(error)) throw error;
          if (error.reason === 'NOT_IN_CLUSTER') {
            throw await withFormationStatus(error, () => client.ready({ timeoutMs, signal }));
          }
          throw withHint(error);
        }
      },
      async *events(options) {
        if (verbose) terminal.err('GET /core/1.0/events\n');
        yield* client.events(options);
        if (settings.remote === undefined) return;
        // The daemon also ends the stream if the token expires or is revoked. That must not look like a shutdown.
        await client.ready({ signal }).catch((error: unknown) => {
          if (isClientError(error) && error.status === 401) throw error;
        });
      },
    }),
  );
}

/** Sends one request. See {@link withDaemon}. */
export function request(settings: Settings, ...args: RequestArguments): Promise<unknown> {
  return withDaemon(settings, (daemon) => daemon.request(...args));
}

/** Like {@link request}, for endpoints that Go members or the previous release do not have. */
export async function requestCurrent(
  settings: Settings,
  ...args: RequestArguments
): Promise<unknown> {
  try {
    return await request(settings, ...args);
  } catch (error) {
    // Report the original error with `--url`, where a wrong port or path is the likelier cause.
    if (settings.remote !== undefined) throw error;
    const { explainMissingRoute } = await import('@microcluster/nest/internal/protocol');
    return explainMissingRoute(error);
  }
}

/** Sends a request that the daemon forwards to `member`. The endpoint must support `?target=` in every release that has it. */
export async function requestOnMember(
  settings: Settings,
  member: string,
  ...[method, path, options]: RequestArguments
): Promise<unknown> {
  const { isClientError } = await import('@microcluster/nest/client');
  const query = { ...options?.query, target: member };
  return request(settings, method, path, { ...options, query }).catch((cause: unknown) => {
    if (!isClientError(cause, 'REPLIED')) throw cause;
    if (cause.status === 400 && cause.message.endsWith(': CoreClusterMember not found')) {
      throw new Error(
        `There is no member "${member}". To see the names, run: microctl cluster list`,
        { cause },
      );
    }
    // Keep the daemon's message, because a command of the application can fail with the same one.
    if (cause.status === 404 && /(?:^|: )not found$/i.test(cause.message)) {
      throw new Error(
        `${cause.message}. Go members do not support this command with --target. If this daemon or "${member}" is one, upgrade it first`,
        { cause },
      );
    }
    throw cause;
  });
}

/**
 * Says what a daemon with formation settings is waiting for. The protocol fixes the message of `rejection`, and its usual
 * hint to run `init` would be wrong.
 *
 * @param ready checks the daemon's readiness, and rejects with the status
 */
async function withFormationStatus(
  rejection: MicroclusterClientError,
  ready: () => Promise<void>,
): Promise<Error> {
  const { isClientError } = await import('@microcluster/nest/client');
  const status: unknown = await ready().catch((failure: unknown) => failure);
  if (!isClientError(status) || status.reason !== 'CLUSTER_FORMING') return withHint(rejection);
  return new Error(`${rejection.message}. ${status.message}`, { cause: status });
}

/** Adds CLI-specific details to the error of a request. */
function withHint(error: MicroclusterClientError): Error {
  if (error.code === 'TIMEOUT') {
    return new Error(`${error.message}; raise --timeout`, { cause: error });
  }
  if (error.code === 'REPLIED' && error.reason === 'OUTCOME_UNKNOWN') {
    const isNamed = error.message.includes(error.reason);
    return isNamed ? error : new Error(`${error.message} (${error.reason})`, { cause: error });
  }
  if (error.retryAfterMs !== undefined) {
    const seconds = Math.ceil(error.retryAfterMs / 1_000);
    return new Error(`${error.message} (try again in ${seconds} s)`, { cause: error });
  }
  return error;
}

/**
 * Validates a response with `schema`.
 *
 * @param what names the request in the error message
 */
export function parseResponse<T>(schema: ZodType<T>, what: string, response: unknown): T {
  const result = schema.safeParse(response);
  if (result.success) return result.data;
  const issue = result.error.issues[0];
  const where = issue ? ` at "${issue.path.join('.')}": ${issue.message}` : '';
  throw new Error(`Unexpected response from the daemon for ${what}${where}`);
}
