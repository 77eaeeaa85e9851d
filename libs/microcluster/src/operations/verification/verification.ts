/** Verifies the copies of all members, on request and once a day (protocol.md, "Verification"). */
import { randomBytes } from 'node:crypto';
import { BackgroundLoop } from '@microcluster/dqlite/internal/background-loop';
import { currentDate } from '@microcluster/dqlite/internal/timers';
import { mapWithLimit } from '../../async/concurrency-limiter.js';
import { SerialQueue } from '../../async/serial-queue.js';
import { isGoPeer } from '../../client/peer-kind.js';
import type { Daemon } from '../../cluster/member/daemon.js';
import type { MemberRuntime } from '../../cluster/member/member-runtime.js';
import type { Peers } from '../../cluster/peers/peers.js';
import { executorOn } from '../../database/sql/any-connection.js';
import { VerificationTable } from '../../database/tables/verification-table.js';
import { errorMessage } from '../../errors/causes.js';
import type { EventLogger } from '../../errors/log-events.js';
import { sameAddress } from '../../protocol/address.js';
import { parseValue } from '../../protocol/parse-body.js';
import type { VerificationReply } from '../../protocol/schemas.js';
import {
  CHECK_PATH,
  copyCheckSchema,
  MARKER_PATH,
  VERDICT_PATH,
} from '../../protocol/verification.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import type { TrustStore } from '../../state/trust/trust-store.js';
import { byName } from '../doctor/fact-queries.js';
import { storageOf } from './copy-checker.js';
import { decideVerdict, type CheckedMember } from './decide-verdict.js';

const DAY_MS = 24 * 3_600_000;
/** How often the leader checks whether a verification is due. A start is therefore never slowed down by one. */
const POLL_INTERVAL_MS = 10 * 60_000;
const REQUEST_TIMEOUT_MS = 10_000;
/** A member reads all its files, and may have to write them again. */
const CHECK_TIMEOUT_MS = 20 * 60_000;

export interface VerificationDeps {
  readonly identity: Pick<MemberIdentity, 'address'>;
  readonly trust: Pick<TrustStore, 'byAddress'>;
  readonly daemon: Pick<Daemon, 'signal' | 'databaseStatus'>;
  readonly runtime: Pick<MemberRuntime, 'opened'>;
  readonly peers: Pick<Peers, 'with'>;
  readonly logger: Pick<EventLogger, 'log' | 'warn'>;
}

type Member = CheckedMember & { readonly address: string };

export class Verification {
  private readonly queue = new SerialQueue();

  constructor(private readonly deps: VerificationDeps) {
    const loop = new BackgroundLoop({
      round: (signal) => this.runIfDue(signal).then(() => POLL_INTERVAL_MS),
      retryDelayMs: POLL_INTERVAL_MS,
      onError: (error) => deps.logger.warn({ event: 'verification-failed', error }),
      ref: false,
    });
    void loop.run(deps.daemon.signal, POLL_INTERVAL_MS);
  }

  /**
   * Does not wait for a member that fetches a new copy.
   *
   * @throws MicroclusterError `CANNOT_VERIFY`, or the error of the marker's write
   */
  run(signal: AbortSignal): Promise<VerificationReply> {
    return this.queue.run(() => this.verify(signal), signal);
  }

  private async runIfDue(signal: AbortSignal): Promise<void> {
    const { daemon, runtime, identity } = this.deps;
    if (!daemon.databaseStatus().open || runtime.opened.node === undefined) return;
    const leader = await runtime.opened.knownLeader(signal).catch(() => undefined);
    if (!sameAddress(leader ?? '', identity.address)) return;
    const last = await this.table(signal).startedAt();
    // A time in the future is from a wrong clock, and must not postpone the next verification.
    const isDue = last === undefined || Math.abs(currentDate().getTime() - last) >= DAY_MS;
    if (isDue) await this.run(signal);
  }

  private async verify(signal: AbortSignal): Promise<VerificationReply> {
    const { runtime, trust, peers, logger } = this.deps;
    storageOf(runtime.opened);
    const bytes = randomBytes(8);
    const marker = bytes.toString('hex');
    const post = ({ address }: Member, path: string, body = {}, timeoutMs = REQUEST_TIMEOUT_MS) =>
      peers.with(address, (client) =>
        client.request('POST', path, { body: { marker, ...body }, signal, timeoutMs }),
      );

    const expecting = await mapWithLimit(
      await runtime.opened.members(signal),
      ({ address, role }): Promise<Member> => {
        const member = { name: trust.byAddress(address)?.name ?? address, address, role };
        return post(member, MARKER_PATH).then(() => member, withFailure(member));
      },
    );
    await this.table(signal).write(bytes, currentDate());
    const checked = await mapWithLimit(expecting, async (member): Promise<Member> => {
      if (member.failure !== undefined) return member;
      return post(member, CHECK_PATH, { is_spare: member.role === 'spare' }, CHECK_TIMEOUT_MS)
        .then((reply) => ({ ...member, ...parseValue(copyCheckSchema, reply, 'check') }))
        .catch(withFailure(member));
    });
    signal.throwIfAborted();
    const members = await mapWithLimit(checked, async (member) => {
      const verdict = decideVerdict(member, checked);
      try {
        if (verdict.status !== 'unchecked') await post(member, VERDICT_PATH, verdict);
      } catch (error) {
        const detail = `${verdict.detail}, and it has not begun a repair: ${errorMessage(error)}`;
        if (verdict.status === 'repairing')
          return { ...verdict, status: 'failed', detail } as const;
      }
      return verdict;
    });
    logger.log({
      event: 'database-verified',
      problems: members.filter(({ status }) => status !== 'ok'),
    });
    return { members: members.toSorted(byName) };
  }

  private table(signal: AbortSignal): VerificationTable {
    return new VerificationTable(
      executorOn(this.deps.runtime.opened.sql, { signal, internal: true, consistency: 'leader' }),
    );
  }
}

function withFailure(member: Member): (error: unknown) => Member {
  return (error) => ({
    ...member,
    failure: isGoPeer(error) ? 'it is a Go member' : errorMessage(error),
  });
}
