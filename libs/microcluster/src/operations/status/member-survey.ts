/** Collects the doctor's facts inside a daemon: within a fixed time, and over the pooled connections to the members. */
import { isSmallCluster } from '@microcluster/dqlite/internal/cluster-size';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { performance } from '@microcluster/dqlite/internal/timers';
import { Inject, Injectable } from '@nestjs/common';
import type { RequestOptions } from '../../client/exchange.js';
import type { MicroclusterClient } from '../../client/microcluster-client.js';
import { isGoPeer } from '../../client/peer-kind.js';
import { RunningHooks } from '../../cluster/hooks/running-hooks.js';
import { Daemon } from '../../cluster/member/daemon.js';
import { MemberRuntime } from '../../cluster/member/member-runtime.js';
import { mapWithLimit } from '../../async/concurrency-limiter.js';
import { SingleFlight } from '../../async/single-flight.js';
import { Peers } from '../../cluster/peers/peers.js';
import { CoreTables } from '../../cluster/records/core-tables.js';
import { clusterMemberOf } from '../../cluster/records/member-list.js';
import type { MemberRow } from '../../database/tables/members-table.js';
import { errorMessage } from '../../errors/causes.js';
import { isClientError } from '../../errors/client-error.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { sameAddress } from '../../protocol/address.js';
import type { RunningHook } from '../../protocol/running-hooks.js';
import { DAEMON_ARGS, type ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import { MemberIdentity } from '../../state/member-identity.js';
import { StateDirectory } from '../../state/state-directory.js';
import type { Facts, MemberFacts, MemberResponse } from '../doctor/facts.js';
import { readFileFacts, type FileFacts } from '../doctor/file-facts.js';
import { askLocalNode, fetchSummary, type MemberSummary } from '../doctor/member-summary.js';
import { ReportBuilder } from '../doctor/report-builder.js';
import { SplitProbe } from '../doctor/split-probe.js';
import {
  askMember,
  combineResponses,
  distinct,
  failedResponse,
  fetchReport,
  type Endpoint,
} from '../doctor/survey-steps.js';
import { VirtualAddress } from '../virtual-address/virtual-address.js';
import { ENTRY_SIZED_HEADERS } from './link-probe.js';
import { RecentReports } from './recent-reports.js';

/** The time limits, as fractions of `timeouts.probe`. Each request allows more time than the work that it asks for. */
const LIMITS = {
  localNode: 0.4,
  summary: 0.6,
  reportQueries: 0.5,
  report: 0.8,
  files: 0.2,
  /** There is no previous result to use instead. */
  firstFiles: 1,
  clock: 0.2,
  split: 0.2,
};
/** How many members of a large cluster are asked whether they reach a member that the local one does not. */
const OBSERVERS = 3;

/** The result of the first, cheap step. */
export interface PresenceCheck {
  /** The local member; `undefined` before initialization. */
  readonly self: Endpoint | undefined;
  /** The member table. Without a leader, it has the rows that this process read last, if any. */
  readonly rows: readonly MemberRow[] | undefined;
  /** Whether `rows` are from an earlier read. */
  readonly isStale?: boolean;
  /** `summary` is absent if the member does not respond. */
  readonly members: readonly CalledMember[];
}

export type CalledMember = Endpoint & { readonly summary?: MemberSummary };

@Injectable()
export class MemberSurvey {
  private readonly split: SplitProbe;
  private readonly recent = new RecentReports();
  private readonly files = new SingleFlight(() =>
    readFileFacts({ stateDir: this.state.path, socketPath: this.state.controlSocketPath }),
  );

  constructor(
    @Inject(DAEMON_ARGS) private readonly args: ParsedDaemonArgs,
    private readonly state: StateDirectory,
    private readonly identity: MemberIdentity,
    private readonly daemon: Daemon,
    private readonly runtime: MemberRuntime,
    private readonly coreTables: CoreTables,
    private readonly peers: Peers,
    private readonly reports: ReportBuilder,
    private readonly virtualAddress: VirtualAddress,
    private readonly hooks: RunningHooks,
  ) {
    this.split = new SplitProbe(daemon.signal, args);
  }

  /** This member's summary. */
  async summary(): Promise<MemberSummary> {
    const node = await askLocalNode(this.runtime, this.limit('localNode'));
    const { open, text } = this.daemon.databaseStatus();
    const held = this.virtualAddress.status?.held;
    const hooks = this.hooks.names;
    return {
      version: this.args.version,
      database_open: open,
      database_status: text,
      ...node,
      ...(held !== undefined && { holds_virtual_address: held }),
      ...(hooks.length > 0 && { running_hooks: hooks }),
    };
  }

  /** The hooks that are running on this member, and on the others that respond. It needs neither a cluster nor a leader. */
  async runningHooks(): Promise<RunningHook[]> {
    const own = this.hooks.names.map((hook) => ({ member: this.identity.name, hook }));
    const others = await mapWithLimit(this.peers.others(), async (member) => {
      const { summary } = await this.askSummary(member, false);
      return (summary?.running_hooks ?? []).map((hook) => ({ member: member.name, hook }));
    });
    return [...own, ...others.flat()];
  }

  /** Returns those of the named members that respond to this one. */
  async reach(names: readonly string[], options: RequestOptions): Promise<string[]> {
    const members = this.peers.others().filter(({ name }) => names.includes(name));
    const ask = (client: MicroclusterClient) => client.serverInfo(options);
    // Ask all at once, because these members are probably offline, and the report that lists them has a deadline.
    const answers = await this.peers.callEach(members, ask, { atOnce: true });
    return answers.filter((answer) => !('error' in answer)).map(({ member }) => member.name);
  }

  /**
   * Reads the member table, and asks every trusted member for its summary.
   *
   * @param isBackground tells the members that they need not diagnose the cluster themselves
   * @throws MicroclusterError 503 at the beginning of a start or a join, until the daemon has its member's identity
   */
  async checkPresence(isBackground = false): Promise<PresenceCheck> {
    const { name, address } = this.identity;
    if (!this.daemon.isMember) return { self: undefined, rows: undefined, members: [] };
    if (!this.identity.hasCluster) {
      const { text, reason } = this.daemon.databaseStatus();
      throw new MicroclusterError('UNAVAILABLE', { reason: text }, { reason });
    }
    const [table, summary, others] = await Promise.all([
      this.readRows(this.limit('summary')),
      this.summary(),
      mapWithLimit(this.peers.others(), (member) => this.askSummary(member, isBackground)),
    ]);
    return { self: { name, address }, ...table, members: [{ name, address, summary }, ...others] };
  }

  /**
   * Asks every member for its report. A member that failed the presence check is queried too.
   *
   * @param timeoutMs the time for each report if an operator has asked for a diagnosis. All members are then observers.
   */
  async collect(presence: PresenceCheck, timeoutMs?: number): Promise<Facts> {
    const { self, rows, isStale = false, members: called } = presence;
    const scale = Math.max(1, (timeoutMs ?? 0) / this.limitMs('report'));
    const files = await this.readFiles(
      this.limit(Number.isFinite(this.files.ageMs) ? 'files' : 'firstFiles', scale),
    );
    const others = distinct([
      ...(self === undefined ? [] : [self, ...(rows ?? []), ...called]),
      ...(self === undefined ? [] : files.lastNodes.map(({ address }) => ({ name: '', address }))),
    ])
      .slice(1)
      .map((member): CalledMember => called.find(isAt(member)) ?? member);
    const present = others.filter(({ summary }) => summary !== undefined);
    const asksAll = timeoutMs !== undefined || isSmallCluster(called.length);
    const observers = asksAll ? present : present.slice(0, OBSERVERS);
    // Use both records, because either can be one round old.
    const roles = [...files.lastNodes, ...(rows ?? [])].filter(({ role }) => role === 'voter');
    const voters = called.filter((member) => member.summary && roles.some(isAt(member)));
    const missing = others.filter(({ name, summary }) => name !== '' && summary === undefined);
    // A member cannot test its own DNS record or port forwarding, so the observers also try the local member.
    const isForwarded = this.reports.listenAddress !== undefined;
    const reach = [...missing, ...(isForwarded && self ? [self] : [])].map(({ name }) => name);

    const [report, responses] = await Promise.all([
      this.reports.build(this.limit('reportQueries', scale)),
      mapWithLimit(others, (member) =>
        this.ask(member, scale, {
          reach: observers.includes(member) ? reach : [],
          links: voters.includes(member) ? voters.map(({ name }) => name) : [],
        }),
      ),
    ]);
    const local: MemberResponse = { kind: 'report', report, skewMs: 0, uncertaintyMs: 0 };
    const combined = combineResponses(
      [
        ...called.slice(0, 1).map((member) => ({ ...member, response: local })),
        ...(timeoutMs === undefined ? this.recent.fillIn(responses, performance.now()) : responses),
      ],
      report,
    );
    const { members } = combined;
    const hasTimeout = members.some(
      ({ response }) => response.kind === 'unreachable' && response.isTimeout === true,
    );
    return {
      ...files,
      ...combined,
      self,
      daemonError: undefined,
      table: tableOf(rows, members),
      isTableStale: isStale,
      ...(hasTimeout && timeoutMs === undefined && { hasBriefTimeout: true }),
      otherSide: await this.split.otherSide(members, this.limit('split', scale)),
    };
  }

  /** A hung disk must not block the diagnosis that reports it. */
  private async readFiles(signal: AbortSignal): Promise<FileFacts> {
    const unread = {
      stateDir: this.state.path,
      failedUpdates: undefined,
      lastNodes: [],
      exposedKeys: [],
      recordedKeys: [],
      insecurePaths: [],
    };
    return (await this.files.resultOrPrevious(signal)) ?? unread;
  }

  private async askSummary(
    { name, address }: Endpoint,
    isBackground: boolean,
  ): Promise<CalledMember> {
    const options = {
      signal: this.limit('summary'),
      ...(isBackground && { query: { background: '1' } }),
    };
    return this.peers
      .with(address, (client) => fetchSummary(client, options))
      .then(
        (summary) => ({ name, address, summary }),
        () => ({ name, address }),
      );
  }

  private async ask(
    member: CalledMember,
    scale: number,
    { reach, links }: Record<'reach' | 'links', readonly string[]>,
  ): Promise<MemberFacts> {
    const query = {
      timeout_ms: String(this.limitMs('reportQueries', scale)),
      ...(reach.length > 0 && { reach: reach.join(',') }),
      ...(links.length > 0 && { links: links.join(',') }),
    };
    const options = {
      query,
      headers: ENTRY_SIZED_HEADERS,
      timeoutMs: this.limitMs('report', scale),
      signal: this.daemon.signal,
    };
    return askMember(member, this.peers.others(), {
      report: () =>
        this.peers
          .with(member.address, (client) => fetchReport(client, options))
          .catch((error: unknown) => withoutReport(member, error)),
      clock: () => this.peers.readClock(member.address, this.limit('clock', scale)),
    });
  }

  private async readRows(signal: AbortSignal): Promise<Pick<PresenceCheck, 'rows' | 'isStale'>> {
    const rows = await this.coreTables
      .read(({ members }) => members.list(), { signal, consistency: 'leader' })
      .catch(() => undefined);
    if (rows !== undefined) return { rows };
    const isReadable = this.daemon.databaseStatus().transactions;
    return {
      rows: isReadable ? this.coreTables.lastSeenMembers()?.rows : undefined,
      isStale: true,
    };
  }

  private limitMs(name: keyof typeof LIMITS, scale = 1): number {
    return Math.ceil(LIMITS[name] * scale * this.args.timeouts.probe);
  }

  private limit(name: keyof typeof LIMITS, scale = 1): AbortSignal {
    return timeLimit(this.limitMs(name, scale));
  }
}

/** The member table, with each member's status as `microctl cluster list` would show it. */
export function tableOf(
  rows: PresenceCheck['rows'],
  members: readonly MemberFacts[],
): Facts['table'] {
  return rows?.map((row) => {
    const isOnline = members.find(isAt(row))?.summary?.database_open === true;
    return clusterMemberOf(row, isOnline ? 'ONLINE' : 'UNREACHABLE');
  });
}

function withoutReport({ summary }: CalledMember, error: unknown): MemberResponse {
  const version = summary?.version ?? '';
  if (isGoPeer(error)) return { kind: 'no-report', version };
  if (isClientError(error, 'TIMEOUT')) {
    return summary === undefined
      ? { kind: 'unreachable', reason: 'The request timed out', isTimeout: true }
      : { kind: 'no-report', version, isLate: true };
  }
  // Drop the advice after the semicolon, which would repeat the finding's repair.
  const [reason = ''] = errorMessage(error).split('; ', 1);
  return failedResponse(error, reason);
}

function isAt({ address }: Endpoint): (other: Pick<Endpoint, 'address'>) => boolean {
  return (other) => sameAddress(other.address, address);
}
