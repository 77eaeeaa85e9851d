/** Asks peers for a recovery that has declared this member lost, and remembers it (protocol.md, "Recovery"). */
import { NodeDirectory } from '@microcluster/dqlite/internal';
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import type { NodeInfo } from '@microcluster/dqlite';
import { routeTo } from '../../settings/network-routes.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import { publicKeyIdOf } from '../../state/certificates/inspect.js';
import {
  declarationsIn,
  readLostMembers,
  type LostMemberRecord,
} from '../../state/lost-members.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import {
  adviceFor,
  DECLARATION,
  lostMarkFile,
  type Declaration,
  type LostMark,
} from '../../state/recovery-declaration.js';
import type { StateDirectory } from '../../state/state-directory.js';
import { isLost } from '../../state/trust/lost-member.js';
import type { TrustStore } from '../../state/trust/trust-store.js';
import { KEY_PROOF_PATH } from '../certificates/key-proofs.js';
import type { DaemonState } from '../member/daemon-state.js';
import type { Peers } from '../peers/peers.js';
import { fetchSplitEvidence, requestSplitEvidence } from '../peers/split-evidence.js';
import { decideLost, type LocalView } from './decide-lost.js';

/** How many members one check asks, and how many lost members in addition. */
const MAX_ASKED = 8;

export interface RecoveryEvidenceDeps {
  readonly args: Pick<ParsedDaemonArgs, 'timeouts' | 'routes' | 'logger'>;
  readonly state: Pick<StateDirectory, 'path' | 'databasePath'>;
  readonly identity: Pick<MemberIdentity, 'name' | 'cluster'>;
  readonly trust: Pick<TrustStore, 'byAddress' | 'byFingerprint'>;
  readonly peers: Pick<Peers, 'others' | 'with'>;
  readonly lifecycle: Pick<DaemonState, 'onTransition'>;
}

export class RecoveryEvidence {
  private mark: LostMark | undefined;
  /** Only offline commands change the records. */
  private records: readonly LostMemberRecord[] = [];
  private readonly stopping = new AbortController();

  constructor(private readonly deps: RecoveryEvidenceDeps) {
    deps.lifecycle.onTransition(({ name }) => {
      if (name !== 'not-initialised') return;
      this.mark = undefined;
      this.records = [];
    });
  }

  /** Aborts when this member first finds that it was declared lost. */
  get found(): AbortSignal {
    return this.stopping.signal;
  }

  get hasStopped(): boolean {
    return this.mark !== undefined;
  }

  /** The declarations that this member passes on: those of its own side, and the one that has stopped it. */
  get declarations(): string[] {
    return [...declarationsIn(this.records), ...(this.mark ? [this.mark.declaration] : [])];
  }

  /** Asks the voters and stand-bys first, because only a member with a copy of the data can be recovered. */
  async checkAtStart(signal: AbortSignal): Promise<void> {
    const { state, peers, trust } = this.deps;
    this.records = await readLostMembers(state.path);
    this.mark = await lostMarkFile.read(state.databasePath);
    const copies = (await this.nodes()).filter(({ role }) => role !== 'spare');
    const preferred = new Set(copies.map(({ address }) => trust.byAddress(address)?.name));
    const others = peers
      .others()
      .filter((member) => !isLost(member))
      .toSorted((a, b) => Number(preferred.has(b.name)) - Number(preferred.has(a.name)));
    await this.check(others.slice(0, MAX_ASKED), signal);
  }

  /** Updates {@link hasStopped}. A member that does not respond within `timeouts.probe` changes nothing. */
  async check(members: readonly { address: string }[], signal: AbortSignal): Promise<void> {
    const { args, state } = this.deps;
    const known = this.mark;
    const mark = known ?? (await this.search(members, signal));
    if (mark === undefined) return;
    if (await this.isRolledBack(mark, signal)) {
      await lostMarkFile.remove(state.databasePath);
      this.mark = undefined;
      return;
    }
    signal.throwIfAborted();
    this.mark = mark;
    // A member with a full disk must stop too. It then asks again at its next start.
    if (!known) await lostMarkFile.write(state.databasePath, mark).catch(() => undefined);
    if (known && this.found.aborted) return;
    const { otherSide } = mark;
    args.logger.error({ event: 'member-declared-lost', otherSide, advice: adviceFor(mark) });
    this.stopping.abort();
  }

  private async search(
    members: readonly { address: string }[],
    signal: AbortSignal,
  ): Promise<LostMark | undefined> {
    const { args, identity, trust } = this.deps;
    const recoveries = declarationsIn(this.records).flatMap(
      (it) => DECLARATION.read(it)?.claims ?? [],
    );
    const overrulers = this.overrulers(recoveries);
    const formerAddresses = overrulers.filter(({ address }) => {
      const member = trust.byAddress(address);
      return member === undefined || isLost(member);
    });
    const asked = [...members, ...formerAddresses.slice(-MAX_ASKED)];
    if (asked.length === 0) return undefined;
    const timeout = anySignal(signal, timeLimit(args.timeouts.probe));
    const responses = await Promise.all(
      asked.map(({ address }) =>
        fetchSplitEvidence({ address, ...routeTo(address, args) }, timeout),
      ),
    );
    if (responses.every(({ declarations }) => declarations.length === 0)) return undefined;
    const view: LocalView = {
      name: identity.name,
      members: (await this.nodes()).flatMap(({ id, address }) => {
        const member = trust.byAddress(address);
        return member ? [{ ...member, id: String(id), isLost: isLost(member) }] : [];
      }),
      recoveries,
      overrulers: overrulers.map(({ previous, fingerprint }) => ({
        certificate: previous,
        fingerprint,
      })),
    };
    return responses
      .flatMap(({ member, declarations }) => declarations.map((it) => decideLost(view, it, member)))
      .find((mark) => mark !== undefined);
  }

  /** A lost machine may have been stolen, so rotating the cluster certificate ends its right to overrule a recovery. */
  private overrulers(recoveries: readonly Declaration[]): readonly LostMemberRecord[] {
    const key = recoveries.at(-1)?.clusterKey;
    if (key === undefined) return [];
    return key === publicKeyIdOf(this.deps.identity.cluster.certificate) ? this.records : [];
  }

  /** Whether the signer trusts this member again, and no longer has its declaration. */
  private async isRolledBack({ declaration }: LostMark, signal: AbortSignal): Promise<boolean> {
    const { args, peers, trust } = this.deps;
    const signer = trust.byFingerprint(DECLARATION.read(declaration)?.claims.signer ?? '');
    if (signer === undefined) return false;
    const options = { signal: anySignal(signal, timeLimit(args.timeouts.probe)) };
    return peers
      .with(signer.address, async (client) => {
        // Only a trusted client gets a response to this request, even while the database is closed.
        await client.request('GET', KEY_PROOF_PATH, options);
        const { member, stopped, declarations } = await requestSplitEvidence(client, options);
        return member === signer.fingerprint && !stopped && !declarations.includes(declaration);
      })
      .catch(() => false);
  }

  /** Opening the database reports an unreadable file. */
  private async nodes(): Promise<readonly NodeInfo[]> {
    const directory = new NodeDirectory(this.deps.state.databasePath);
    return (await directory.readServers().catch(() => undefined)) ?? [];
  }
}
