/** The way to the daemon, over its control socket, or to another member, with the time limit of the command. */
import type {
  FollowEventsOptions,
  Microcluster,
  MicroclusterClientError,
  RequestOptions as ClientRequestOptions,
  StreamedEvent,
} from '@microcluster/nest/client';
import type { ZodType } from 'zod';
import { assertAddress } from './address.js';
import { CommandLimitError } from './command-limit.js';
import { UnfinishedError } from './errors.js';
import type { Settings } from './settings.js';

const UNKNOWN = 'The request may or may not have taken effect (OUTCOME_UNKNOWN)';

export type Method = 'GET' | 'POST' | 'PUT' | 'DELETE';

export interface RequestOptions {
  readonly body?: unknown;
  readonly query?: Readonly<Record<string, string>>;
  /** Told how old the answer is, seconds, when it is what the daemon knew before. */
  readonly onAge?: (seconds: number) => void;
}

export type FollowOptions = FollowEventsOptions;

/** Sends requests to one daemon. */
export interface Connection {
  /** The answer's metadata, as it came. */
  request(method: Method, path: string, options?: RequestOptions): Promise<unknown>;
  /** What happens to the cluster; the time limit of the command is not one of the stream. */
  events(options: FollowOptions): AsyncGenerator<StreamedEvent, void, void>;
}

/** The calls on the state directory. */
export async function appOf({ stateDir }: Settings): Promise<Microcluster> {
  const client = await import('@microcluster/nest/client');
  return new client.Microcluster(stateDir);
}

/**
 * Runs `work` with a connection to the daemon, or to the member that the settings name, and closes it afterwards.
 *
 * @throws Error with the daemon's own text when it refuses, or saying why it could not be asked
 */
export async function withDaemon<T>(
  settings: Settings,
  work: (connection: Connection) => Promise<T>,
): Promise<T> {
  const { isClientError } = await import('@microcluster/nest/client');
  const { address, terminal, timeoutMs, verbose, signal } = settings;
  if (address !== undefined) assertAddress(address);
  const app = await appOf(settings);
  const client = address === undefined ? app.localClient() : await app.remoteClient(address);
  try {
    return await work({
      async request(method, path, { onAge, ...options } = {}) {
        const isSent = !signal.aborted;
        if (verbose) terminal.err(`${method} ${path}\n`);
        const onHeaders: ClientRequestOptions['onHeaders'] = ({ age }) => {
          if (age !== undefined) onAge?.(Number(age));
        };
        try {
          return await client.request(method, path, { ...options, timeoutMs, signal, onHeaders });
        } catch (error) {
          if (signal.reason instanceof CommandLimitError) {
            const asked = address ?? `the control socket ${app.socketPath}`;
            const what = `${asked} did not answer ${method} ${path}`;
            const isUnknown = isClientError(error) && error.reason === 'OUTCOME_UNKNOWN';
            throw new CommandLimitError(isUnknown ? `${UNKNOWN}: ${what}` : what, timeoutMs, {
              cause: error,
            });
          }
          if (isSent && signal.aborted && method !== 'GET') throw new UnfinishedError(error);
          if (!isClientError(error)) throw error;
          throw withHint(error);
        }
      },
      events(options) {
        if (verbose) terminal.err('GET /core/1.0/events\n');
        return client.events(options);
      },
    });
  } finally {
    await client.close();
  }
}

/** The error of a call, with what can be done about it from the command line. */
function withHint(error: MicroclusterClientError): Error {
  if (error.code === 'TIMEOUT') {
    return new Error(`${error.message}; give it longer with --timeout`, { cause: error });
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

/** Reads an answer into its type; a wrong one is an error that names the request. */
export function parseAnswer<T>(schema: ZodType<T>, what: string, answer: unknown): T {
  const result = schema.safeParse(answer);
  if (result.success) return result.data;
  const issue = result.error.issues[0];
  const where = issue ? ` at "${issue.path.join('.')}": ${issue.message}` : '';
  throw new Error(`The daemon answered ${what} with something unexpected${where}`);
}
