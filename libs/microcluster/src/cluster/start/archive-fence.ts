/**
 * Keeps a member that a recovery has kept away from this member's database node until it has loaded the archive. Without
 * the archive, it still trusts the lost members. They could make it their leader, and its log would then replace ours.
 */
import { isGoPeer } from '../../client/peer-kind.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import { fencedMembersFile, readLostMembers } from '../../state/lost-members.js';
import type { StateDirectory } from '../../state/state-directory.js';
import type { TrustStore } from '../../state/trust/trust-store.js';
import type { MemberRuntime } from '../member/member-runtime.js';
import type { Peers } from '../peers/peers.js';
import { requestSplitEvidence } from '../peers/split-evidence.js';

export interface ArchiveFenceDeps {
  readonly args: Pick<ParsedDaemonArgs, 'timeouts'>;
  readonly state: Pick<StateDirectory, 'path' | 'databasePath'>;
  readonly trust: Pick<TrustStore, 'byFingerprint'>;
  readonly peers: Pick<Peers, 'callEach'>;
  readonly runtime: Pick<MemberRuntime, 'fenced' | 'pushTrust'>;
}

/** Call this before the database opens. */
export async function restoreFence(deps: ArchiveFenceDeps, signal: AbortSignal): Promise<void> {
  deps.runtime.fenced = (await fencedMembersFile.read(deps.state.databasePath)) ?? [];
  await updateFence(deps, signal);
}

/** Admits the fenced members that know of all lost members by now, and forgets those that were removed. */
export async function updateFence(deps: ArchiveFenceDeps, signal: AbortSignal): Promise<void> {
  const { args, state, trust, peers, runtime } = deps;
  if (runtime.fenced.length === 0) return;
  const lost = (await readLostMembers(state.path))
    .map(({ fingerprint }) => fingerprint)
    .filter((fingerprint) => trust.byFingerprint(fingerprint) === undefined);
  const members = runtime.fenced.flatMap((fingerprint) => trust.byFingerprint(fingerprint) ?? []);
  const options = { signal, timeoutMs: args.timeouts.probe };
  const replies = await peers.callEach(members, (client) => requestSplitEvidence(client, options), {
    atOnce: true,
  });
  const hasLoaded = replies.map((reply) =>
    'answer' in reply
      ? lost.every((fingerprint) => reply.answer.lost.includes(fingerprint))
      : // A Go member cannot tell.
        isGoPeer(reply.error),
  );
  const fenced = members.filter((_, at) => !hasLoaded[at]).map(({ fingerprint }) => fingerprint);
  if (fenced.length === runtime.fenced.length) return;
  runtime.fenced = fenced;
  runtime.pushTrust();
  // With a full disk, the next start asks the admitted members again.
  await fencedMembersFile.write(state.databasePath, fenced).catch(() => undefined);
}
