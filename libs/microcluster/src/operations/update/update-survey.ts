/** Collects each member's part in an update. It needs no open database, because members of a waiting upgrade have none. */
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { scaledMs } from '@microcluster/dqlite/internal/cluster-size';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { z } from 'zod';
import { isMissingRoute } from '../../client/missing-route.js';
import type { Daemon } from '../../cluster/member/daemon.js';
import type { MemberRuntime } from '../../cluster/member/member-runtime.js';
import type { Peers } from '../../cluster/peers/peers.js';
import { sameAddress } from '../../protocol/address.js';
import { installerStatusSchema } from '../../protocol/installer.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import { failuresOf } from '../health/health-report.js';
import type { Health } from '../health/health.js';
import type { LocalInstaller } from './local-installer.js';
import type { UpdateFollower } from './update-follower.js';

export const MEMBER_UPDATE_PATH = '/core/internal/update';
/** It covers the probes of a member without a quorum. */
const REPORT_TIMEOUT_MS = 5_000;

export const updateReportSchema = z.object({
  version: z.string(),
  unsupported: z.string().nullable(),
  is_open: z.boolean(),
  is_witness: z.boolean(),
  /** The framework's checks that fail in `rolloutz`, or `''`. */
  unhealthy: z.string(),
  /** All checks that fail in `rolloutz`, or `''`. */
  unready: z.string(),
  installer: installerStatusSchema.nullable(),
  /** Why the installer has not taken up the request for this upload. */
  problem: z.object({ id: z.string(), message: z.string() }).nullable(),
});
export type UpdateReport = z.output<typeof updateReportSchema>;

export interface SurveyedMember {
  readonly name: string;
  readonly isLeader: boolean;
  readonly isVoter: boolean;
  /** `undefined` if the member has not responded with one. */
  readonly report: UpdateReport | undefined;
  /** Whether it responds, but its release has no such report. */
  readonly lacksRoute?: boolean;
}

export interface UpdateSurveyDeps {
  readonly args: Pick<ParsedDaemonArgs, 'witness'>;
  readonly identity: Pick<MemberIdentity, 'name' | 'address'>;
  readonly daemon: Pick<Daemon, 'databaseStatus'>;
  readonly runtime: Pick<MemberRuntime, 'opened' | 'isOpen'>;
  readonly peers: Pick<Peers, 'others' | 'callEach'>;
  readonly health: Pick<Health, 'rollout'>;
  readonly checks: { hasReadinessCheck(name: string): boolean };
  readonly installer: LocalInstaller;
  readonly follower: Pick<UpdateFollower, 'problem'>;
}

export class UpdateSurvey {
  constructor(private readonly deps: UpdateSurveyDeps) {}

  async report(): Promise<UpdateReport> {
    const { args, daemon, health, checks, installer, follower } = this.deps;
    const probe = await health.rollout();
    const own = probe.checks.filter(({ name }) => !checks.hasReadinessCheck(name));
    return {
      version: installer.version,
      unsupported: installer.unsupported,
      is_open: daemon.databaseStatus().open,
      is_witness: args.witness,
      unhealthy: failuresOf({ ...probe, checks: own }),
      unready: failuresOf(probe),
      installer: (await installer.status()) ?? null,
      problem: follower.problem ?? null,
    };
  }

  /** All members, by name. Without a leader, none is known to be a voter. It makes the others read the record. */
  async members(signal: AbortSignal): Promise<SurveyedMember[]> {
    const { identity, peers, runtime } = this.deps;
    const others = peers.others();
    const timeoutMs = scaledMs(REPORT_TIMEOUT_MS, 100, others.length);
    const limited = anySignal(signal, timeLimit(timeoutMs));
    const opened = runtime.isOpen ? runtime.opened : undefined;
    const [own, answers, leader, nodes] = await Promise.all([
      this.report(),
      peers.callEach(
        others,
        async (client) =>
          updateReportSchema.parse(
            await client.request('GET', MEMBER_UPDATE_PATH, { signal, timeoutMs }),
          ),
        { atOnce: true },
      ),
      opened?.leader(limited).catch(() => undefined),
      opened?.members(limited).catch(() => undefined),
    ]);
    signal.throwIfAborted();
    return [{ member: identity, answer: own }, ...answers]
      .map(({ member: { name, address }, ...result }) => ({
        name,
        isLeader: leader !== undefined && sameAddress(leader, address),
        isVoter: !!nodes?.some((it) => it.role === 'voter' && sameAddress(it.address, address)),
        report: 'answer' in result ? result.answer : undefined,
        lacksRoute: 'error' in result && isMissingRoute(result.error),
      }))
      .toSorted((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }));
  }
}
