/** Polls the state of an update while the member restarts, and prints each change once. */
import { setTimeout as sleep } from 'node:timers/promises';
import { isClientError } from '@microcluster/nest/client';
import {
  isActive,
  UPDATE_FILE_PATH,
  UPDATE_PATH,
  updateStatusSchema,
  type Rollout,
  type UpdatePlan,
  type UpdateStatus,
} from '@microcluster/nest/internal/protocol';
import { parseResponse, requestCurrent, type Method, type RequestOptions } from '../connection.js';
import { describeError } from '../errors.js';
import { memberLines, rolloutLines } from '../output/update-lines.js';
import type { Settings } from '../settings.js';

const POLL_MS = 1_000;
const REQUEST_TIMEOUT_MS = 30_000;
/** The leader waits as long for a silent member. */
const GIVE_UP_MINUTES = 30;
const REPLACED = 'Another administrator has replaced or discarded the update';

/** Only the upload may last indefinitely. @throws Error if the member cannot install update files */
export async function requestUpdate(
  settings: Settings,
  method: Method,
  path: string,
  options?: RequestOptions,
): Promise<UpdateStatus> {
  const timeoutMs = path === UPDATE_FILE_PATH ? 0 : REQUEST_TIMEOUT_MS;
  const response = await requestCurrent({ ...settings, timeoutMs }, method, path, options);
  const status = parseResponse(updateStatusSchema, `${method} ${path}`, response);
  if (status.unsupported !== null) throw new Error(status.unsupported);
  return status;
}

export class UpdateWatcher {
  #shown: readonly string[] = [];

  constructor(private readonly settings: Settings) {}

  /** @param status the response to the upload */
  async untilChecked(status: UpdateStatus): Promise<UpdatePlan> {
    const id = status.plan?.id;
    for (; ; status = await this.next()) {
      const { plan } = status;
      if (plan === null || plan.id !== id) throw new Error(REPLACED);
      this.#show(memberLines(status));
      if (plan.state !== 'checking') return plan;
    }
  }

  async untilEnded(id: string, status: UpdateStatus): Promise<Rollout> {
    for (; ; status = await this.next()) {
      const { plan, rollout } = status;
      // A member without a quorum can respond with the state from before the start.
      if (plan?.id === id) continue;
      if (rollout?.id !== id) throw new Error(REPLACED);
      this.#show([...rolloutLines(rollout), ...memberLines(status)]);
      if (!isActive(rollout)) return rollout;
    }
  }

  /** Waits for the next status. It retries every failure except a rejected credential. */
  async next(): Promise<UpdateStatus> {
    const { signal, terminal } = this.settings;
    const deadline = performance.now() + GIVE_UP_MINUTES * 60_000;
    for (let isFirst = true; ; isFirst = false) {
      await sleep(POLL_MS, undefined, { signal });
      try {
        return await requestUpdate(this.settings, 'GET', UPDATE_PATH);
      } catch (cause) {
        const isRejected = isClientError(cause) && [401, 403].includes(cause.status);
        if (signal.aborted || isRejected) throw cause;
        if (performance.now() > deadline) {
          const silence = `The member has not responded for ${GIVE_UP_MINUTES} minutes`;
          throw new Error(`${silence}: ${describeError(cause)}`, { cause });
        }
        if (isFirst) terminal.err('Waiting for the member to respond again\n');
      }
    }
  }

  #show(lines: readonly string[]): void {
    this.settings.terminal.err(lines.filter((line) => !this.#shown.includes(line)).join(''));
    this.#shown = lines;
  }
}
