/** Keeps this member's installer in step with the cluster's record of updates. */
import { text } from 'node:stream/consumers';
import { isDeepStrictEqual } from 'node:util';
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { BackgroundLoop } from '@microcluster/dqlite/internal/background-loop';
import { alignedMs, performance } from '@microcluster/dqlite/internal/timers';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { SerialQueue } from '../../async/serial-queue.js';
import { readEnvelope } from '../../client/read-envelope.js';
import type { DaemonState } from '../../cluster/member/daemon-state.js';
import type { Peers } from '../../cluster/peers/peers.js';
import type { CoreTables } from '../../cluster/records/core-tables.js';
import {
  EMPTY_UPDATE_RECORD,
  type StoredRollout,
  type StoredUpload,
  type UpdateRecord,
} from '../../database/tables/update-table.js';
import { errorMessage } from '../../errors/causes.js';
import type { EventLogger } from '../../errors/log-events.js';
import { UNFINISHED_PHASES, type InstallerRequest } from '../../protocol/installer.js';
import { isActive } from '../../protocol/updates.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import { decideRequest } from './decide-request.js';
import type { LocalInstaller } from './local-installer.js';

/** Where a member sends its stored update file to another. */
export const MEMBER_UPDATE_FILE_PATH = '/core/internal/update/file';

const BUSY_MS = 1_000;
const IDLE_MS = 30_000;
const READ_TIMEOUT_MS = 5_000;
/** The path unit misses a request that arrives while the installer exits, so a request is repeated. */
const REPEAT_MS = 5_000;
const RESPONSE_TIMEOUT_MS = 60_000;
const COPY_TIMEOUT_MS = 60 * 60_000;

export interface UpdateFollowerDeps {
  readonly identity: Pick<MemberIdentity, 'name'>;
  readonly lifecycle: Pick<DaemonState, 'name' | 'onTransition' | 'databaseStatus'>;
  readonly coreTables: Pick<CoreTables, 'read'>;
  readonly peers: Pick<Peers, 'others' | 'with'>;
  readonly installer: LocalInstaller;
  readonly logger: EventLogger;
}

export class UpdateFollower {
  /** The result of the last read. */
  lastKnown: UpdateRecord | undefined;
  /** Why the installer has not taken up the request for this upload. */
  problem: { readonly id: string; readonly message: string } | undefined;
  /** The installation that the setup page has asked for, until the installer has taken it up. */
  standalone: InstallerRequest | undefined;
  /** Called in each round of a rollout. */
  onRollout: (rollout: StoredRollout, signal: AbortSignal) => Promise<void> = async () => {};
  /** Keeps a round from deleting or replacing a file whose upload is not recorded yet. */
  private readonly queue = new SerialQueue();
  /** `firstAt` is when the idle installer first had the request, and `Infinity` until it is written. */
  private sent: { request: InstallerRequest; firstAt: number; lastAt: number } | undefined;
  private readonly loop = new BackgroundLoop({
    round: (signal) => this.round(signal),
    retryDelayMs: BUSY_MS,
    // Log only for debugging, because an unavailable database is reported elsewhere.
    onError: (error) => this.deps.logger.debug?.({ event: 'update-postponed', error }),
  });

  constructor(private readonly deps: UpdateFollowerDeps) {
    deps.lifecycle.onTransition(({ name }) => {
      if (name === 'stopping') void this.loop.stop();
      else if (deps.installer.unsupported === null) this.wake();
    });
  }

  /** Also wakes a member without an installer, which may be the leader that has to end a rollout. */
  wake(): void {
    this.loop.wake();
  }

  async read(signal: AbortSignal): Promise<UpdateRecord> {
    const options = { signal, deadlineMs: READ_TIMEOUT_MS, direct: true };
    return (this.lastKnown = await this.deps.coreTables.read((it) => it.update.read(), options));
  }

  /** Runs `change` between two rounds. */
  exclusively(change: () => Promise<void>, signal: AbortSignal): Promise<void> {
    return this.queue.run(change, signal).finally(() => this.wake());
  }

  private async round(signal: AbortSignal): Promise<number | undefined> {
    const { lifecycle, installer } = this.deps;
    const isMember = lifecycle.databaseStatus().transactions;
    if (!isMember && lifecycle.name !== 'not-initialised') return undefined;
    const { rollout } = await this.queue.run(async () => {
      const record = isMember ? await this.read(signal) : EMPTY_UPDATE_RECORD;
      if (installer.unsupported === null) await this.follow(record, signal);
      return record;
    }, signal);
    if (rollout === undefined || !isActive(rollout))
      return this.sent ? BUSY_MS : alignedMs(IDLE_MS);
    await this.onRollout(rollout, signal);
    return BUSY_MS;
  }

  private async follow(record: UpdateRecord, signal: AbortSignal): Promise<void> {
    const { identity, lifecycle, installer } = this.deps;
    const status = await installer.status();
    if (this.standalone?.id === status?.id || lifecycle.name !== 'not-initialised')
      this.standalone = undefined;
    const isOpen = lifecycle.databaseStatus().open;
    const facts = { name: identity.name, version: installer.version, isOpen, status };
    const request = this.standalone ?? decideRequest(record, facts);
    if (request !== undefined) {
      const isWorking =
        status?.phase === 'checking' || (status && UNFINISHED_PHASES.has(status.phase));
      return this.send(request, record.upload, isWorking === true, signal);
    }
    this.sent = this.problem = undefined;
    if (record.upload === undefined && status?.phase !== 'checking') await installer.discardFile();
  }

  private async send(
    request: InstallerRequest,
    upload: StoredUpload | undefined,
    isWorking: boolean,
    signal: AbortSignal,
  ): Promise<void> {
    const { installer } = this.deps;
    const earlier = isDeepStrictEqual(this.sent?.request, request) ? this.sent : undefined;
    if (earlier !== undefined && performance.now() - earlier.lastAt < REPEAT_MS) return;
    let firstAt = earlier?.firstAt ?? Infinity;
    try {
      if (request.action === 'check' && upload !== undefined && firstAt === Infinity)
        await this.obtain(upload, anySignal(signal, timeLimit(COPY_TIMEOUT_MS)));
      await installer.request(request);
      if (isWorking || firstAt === Infinity) firstAt = performance.now();
      if (performance.now() - firstAt > RESPONSE_TIMEOUT_MS) {
        const unit = `${installer.requireConfig().name}-update`;
        throw new Error(
          `The installer does not respond; restart the machine, or check the units ${unit}.path and ${unit}.service`,
        );
      }
      this.problem = undefined;
    } catch (error) {
      signal.throwIfAborted();
      this.problem = { id: request.id, message: errorMessage(error) };
    }
    this.sent = { request, firstAt, lastAt: performance.now() };
  }

  /** Copies the file from the member that has received the upload, unless this one has it. */
  private async obtain({ digest, source }: StoredUpload, signal: AbortSignal): Promise<void> {
    const { installer, peers } = this.deps;
    if (await installer.holds(digest)) return;
    try {
      const member = peers.others().find(({ name }) => name === source);
      if (member === undefined) throw new Error('it is gone; upload it again');
      await peers.with(member.address, async (client) => {
        const { body, ...head } = await client.raw('GET', MEMBER_UPDATE_FILE_PATH, {
          signal,
          timeoutMs: 0,
        });
        // Throws the member's error.
        if (head.status !== 200) readEnvelope({ ...head, text: await text(body) }, source);
        await installer.receive(body, Number(head.headers['content-length']), (update, store) => {
          if (update.digest !== digest) throw new Error('it was replaced; upload it again');
          return store();
        });
      });
    } catch (cause) {
      throw new Error(`The file cannot be copied from ${source}: ${errorMessage(cause)}`, {
        cause,
      });
    }
  }
}
