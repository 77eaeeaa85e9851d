/** Notifies the service manager of the state of this process, using the sd_notify(3) protocol. */
import { sendUnixDatagram } from '@microcluster/dqlite/internal';
import { setInterval, sleep } from '@microcluster/dqlite/internal/timers';
import type { EventLogger } from '../../errors/log-events.js';
import { eventLogger } from '../../logging/event-logger.js';

const VARIABLES = ['NOTIFY_SOCKET', 'WATCHDOG_USEC', 'WATCHDOG_PID'];
/** How often to try to send a notification while the service manager's socket is full. */
const ATTEMPTS = 50;
const RETRY_DELAY_MS = 20;

/** The fields of a notification. */
export interface Notification {
  /** The startup has finished. */
  readonly ready?: boolean;
  readonly stopping?: boolean;
  /** A human-readable line that describes what the process is doing. */
  readonly status?: string;
  /** Extends the timeout of the startup or shutdown to this many milliseconds from now. */
  readonly extendMs?: number;
}

export class ServiceManager {
  private last: Promise<void> = Promise.resolve();
  private watchdog: NodeJS.Timeout | undefined;
  private hasFailed = false;

  /**
   * @param socket the notification socket: a path, or `@name` for an abstract socket
   * @param watchdogMs the longest time allowed between two keep-alives, or `undefined` if there is no watchdog
   */
  constructor(
    private readonly socket: string,
    private readonly watchdogMs: number | undefined,
    private readonly logger: Pick<EventLogger, 'warn'>,
  ) {}

  /**
   * Creates the service manager from the environment. It also deletes the variables, so that child processes cannot
   * send notifications on behalf of this one.
   *
   * @returns `undefined` if the environment names no service manager
   */
  static fromEnvironment(
    logger: Pick<EventLogger, 'warn'>,
    environment: NodeJS.ProcessEnv = process.env,
    pid: number = process.pid,
  ): ServiceManager | undefined {
    const { NOTIFY_SOCKET, WATCHDOG_USEC, WATCHDOG_PID } = environment;
    for (const name of VARIABLES) delete environment[name];
    if (NOTIFY_SOCKET === undefined || !/^[/@]./.test(NOTIFY_SOCKET)) return undefined;
    const isForThisProcess = WATCHDOG_PID === undefined || Number(WATCHDOG_PID) === pid;
    const watchdogMs = Number(WATCHDOG_USEC) / 1000;
    return new ServiceManager(
      NOTIFY_SOCKET,
      isForThisProcess && watchdogMs > 0 ? watchdogMs : undefined,
      eventLogger(logger),
    );
  }

  /** Queues a notification. It never throws: an unreachable service manager is logged once. */
  notify(notification: Notification): void {
    const text = textOf(notification);
    if (text !== '') this.queue(text);
  }

  /** Sends watchdog keep-alives at twice the required rate, whenever `isAlive` returns true. */
  watch(isAlive: () => boolean): void {
    if (this.watchdogMs === undefined || this.watchdog !== undefined) return;
    const ping = () => {
      if (isAlive()) this.queue('WATCHDOG=1');
    };
    ping();
    this.watchdog = setInterval(ping, this.watchdogMs / 2).unref();
  }

  /** Resolves when every queued message has been sent or dropped. Each message takes at most a second. */
  async flush(): Promise<void> {
    await this.last;
  }

  private queue(text: string): void {
    this.last = this.last.then(() => this.send(text));
  }

  private async send(text: string): Promise<void> {
    try {
      for (let attempt = 0; attempt < ATTEMPTS; attempt += 1) {
        if (sendUnixDatagram(this.socket, text)) return;
        await sleep(RETRY_DELAY_MS);
      }
      throw new Error('The service manager is not reading its socket');
    } catch (error) {
      if (this.hasFailed) return;
      this.hasFailed = true;
      this.logger.warn({ event: 'service-manager-unreachable', socket: this.socket, error });
    }
  }
}

/** Encodes a notification as one assignment per line. */
function textOf({ ready, stopping, status, extendMs }: Notification): string {
  return [
    ready === true ? 'READY=1' : '',
    stopping === true ? 'STOPPING=1' : '',
    extendMs === undefined ? '' : `EXTEND_TIMEOUT_USEC=${Math.ceil(extendMs) * 1000}`,
    status === undefined ? '' : `STATUS=${status.replaceAll(/\s+/g, ' ')}`,
  ]
    .filter((line) => line !== '')
    .join('\n');
}
