/**
 * Collects the doctor's facts for `microctl`: from the state directory, and from the daemon's survey. If the daemon is
 * down or has no survey, this process queries every member that any record mentions.
 */
import path from 'node:path';
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { resolver } from '@microcluster/dqlite/internal/dialing';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import type { RequestOptions } from '../../client/exchange.js';
import { readMemberCredentials, type MemberCredentials } from '../../client/member-files.js';
import { MicroclusterClient } from '../../client/microcluster-client.js';
import { isGoPeer } from '../../client/peer-kind.js';
import { readClock } from '../../cluster/clock/read-clock.js';
import { mapWithLimit } from '../../async/concurrency-limiter.js';
import { errorMessage } from '../../errors/causes.js';
import { isClientError } from '../../errors/client-error.js';
import { findSystemProblem } from '../../errors/hints.js';
import { PROBLEMS } from '../../errors/problems.js';
import { Address, sameAddress } from '../../protocol/address.js';
import { parseValue } from '../../protocol/parse-body.js';
import type { ClusterMember } from '../../protocol/schemas.js';
import { readDaemonConfigFile } from '../../state/daemon-config.js';
import { readTrustFiles } from '../../state/trust/trust-files.js';
import type { TrustedMember } from '../../state/trust/trusted-member.js';
import { reportersOf } from './fact-queries.js';
import type { Facts, MemberResponse, MemberFacts } from './facts.js';
import { findFileSystemFault, readFileFacts, type FileFacts } from './file-facts.js';
import { SplitProbe } from './split-probe.js';
import {
  askMember,
  combineResponses,
  distinct,
  failedResponse,
  fetchReport,
  type Endpoint,
} from './survey-steps.js';
import { REQUEST_TIMEOUT_MS, SURVEY_PATH, surveySchema } from './survey.js';

/** A survey has several steps, and queries a large cluster in batches. */
const SURVEY_TIMEOUT_FACTOR = 4;

/** The daemon of one state directory. */
export interface LocalDaemon {
  readonly stateDir: string;
  /** Path of the control socket. */
  readonly socketPath: string;
  /** Creates a client for the control socket. Close it after use. */
  localClient(): MicroclusterClient;
}

/** Options for collecting the doctor's facts. */
export interface CollectOptions {
  readonly signal?: AbortSignal;
  /** The timeout of each request, in milliseconds. Default 5,000. All members are queried concurrently. */
  readonly requestTimeoutMs?: number;
  /** Called with a description of each step. */
  readonly onProgress?: (step: string) => void;
}

/** Failures become facts for the checks to report. Rejects only if `signal` aborts. */
export async function collectFacts(
  daemon: LocalDaemon,
  options: CollectOptions = {},
): Promise<Facts> {
  const { signal } = options;
  const call = { timeoutMs: requestTimeoutOf(options), ...(signal && { signal }) };
  options.onProgress?.('Querying the local daemon');
  const [files, access] = await Promise.all([readFileFacts(daemon), readAccess(daemon.stateDir)]);
  const local = daemon.localClient();
  const answer = await askDaemon(local, call).finally(() => local.close());
  options.onProgress?.('Querying the members');
  const facts = 'members' in answer ? answer : await queryMembers(daemon, answer, access, call);
  const isCurrent = facts.table !== undefined && facts.isTableStale !== true;
  const table = isCurrent ? undefined : await tableFromPeers(facts, access, call);
  // Throw after an abort, because aborted requests would look like unreachable members.
  signal?.throwIfAborted();
  const isOpen = reportersOf(facts).some(
    ({ name, report }) => name === facts.self?.name && report.database_open,
  );
  const fileSystemFault = isOpen ? undefined : await findFileSystemFault(daemon.stateDir);
  return { ...files, ...facts, fileSystemFault, ...(table && { table, isTableStale: false }) };
}

/** Without the local member's credentials, the doctor skips the other members. */
type MemberAccess =
  | { readonly kind: 'granted'; readonly credentials: MemberCredentials }
  | Extract<MemberResponse, { kind: 'skipped' }>;

async function readAccess(stateDir: string): Promise<MemberAccess> {
  try {
    return { kind: 'granted', credentials: await readMemberCredentials(stateDir) };
  } catch (error) {
    return { kind: 'skipped', reason: errorMessage(error) };
  }
}

type ClusterFacts = Omit<Facts, keyof FileFacts>;

/** What a daemon without a survey provides. */
interface LocalFacts {
  readonly response: MemberResponse;
  readonly table?: Facts['table'];
}

async function askDaemon(
  local: MicroclusterClient,
  call: Call,
): Promise<ClusterFacts | LocalFacts> {
  // Begin with a short request, so that a frozen daemon costs only one timeout.
  const error = await local.serverInfo(call).catch((thrown: unknown) => thrown);
  if (isClientError(error, 'TIMEOUT')) return { response: failedResponse(error, error.message) };
  const survey = await requestSurvey(local, call);
  if (survey !== undefined) return survey;
  const [response, table] = await Promise.all([requestReport(local, call), readTable(local, call)]);
  return { response, table };
}

async function requestSurvey(
  local: MicroclusterClient,
  call: Call,
): Promise<ClusterFacts | undefined> {
  const query = { timeout_ms: String(Math.ceil(call.timeoutMs)) };
  const timeoutMs = SURVEY_TIMEOUT_FACTOR * call.timeoutMs;
  const survey = await local
    .request('GET', SURVEY_PATH, { ...call, query, timeoutMs })
    .then((body) => parseValue(surveySchema, body, 'survey'))
    .catch(() => undefined);
  if (survey === undefined) return undefined;
  // The daemon keeps the last DNS answers, so only a new process finds out that the resolver has failed.
  const members = await mapWithLimit(survey.members, async (member): Promise<MemberFacts> => {
    const isOther = member.name !== survey.self?.name && member.summary !== undefined;
    return isOther && (await checkHostName(member, call))
      ? { ...member, isUnresolved: true }
      : member;
  });
  return { ...survey, self: survey.self, table: survey.table, members, daemonError: undefined };
}

async function queryMembers(
  { stateDir }: LocalDaemon,
  { response: localResponse, table }: LocalFacts,
  access: MemberAccess,
  call: Call,
): Promise<ClusterFacts> {
  const [config, trusted] = await Promise.all([
    readDaemonConfigFile(path.join(stateDir, 'daemon.yaml')).catch(() => undefined),
    trustedMembers(path.join(stateDir, 'truststore')),
  ]);
  const report = localResponse.kind === 'report' ? localResponse.report : undefined;
  const self = selfOf(config, localResponse);
  const daemonError =
    localResponse.kind === 'unreachable' || localResponse.kind === 'forbidden'
      ? localResponse.reason
      : undefined;

  const endpoints = distinct([
    ...(table ?? []),
    ...(self === undefined ? [] : [self]),
    ...trusted,
    ...(report?.trusted ?? []),
    ...(report?.nodes.map(({ address }) => ({ name: '', address })) ?? []),
  ]);
  const members = await mapWithLimit(endpoints, async (endpoint): Promise<MemberFacts> => {
    const { address } = endpoint;
    const isSelf = self !== undefined && sameAddress(address, self.address);
    if (isSelf && daemonError === undefined) return { ...endpoint, response: localResponse };
    return askMember(endpoint, trusted, {
      report: () => queryMember(endpoint, access, call),
      clock: async () =>
        access.kind === 'skipped'
          ? undefined
          : readClock({ address, ...access.credentials }, limitOf(call)),
    });
  });
  const forwarded = report?.listen_address === undefined ? undefined : report.name;
  const reach = members
    .filter(({ name, response }) => name === forwarded || (name && response.kind === 'unreachable'))
    .map(({ name }) => name);
  const observed = await mapWithLimit(members, async (member): Promise<MemberFacts> => {
    const isObserver = member.response.kind === 'report' && member.name !== self?.name;
    if (!isObserver || reach.length === 0) return member;
    const query = { reach: reach.join(',') };
    const response = await queryMember(member, access, { ...call, query });
    return response.kind === 'report' ? { ...member, response } : member;
  });
  return {
    ...combineResponses(observed, report),
    self,
    daemonError,
    table,
    otherSide: await new SplitProbe(call.signal ?? new AbortController().signal).otherSide(members),
  };
}

type Call = RequestOptions & { readonly timeoutMs: number };

function limitOf({ timeoutMs, signal }: Call): AbortSignal {
  return anySignal(timeLimit(timeoutMs), signal);
}

/** Requests a member's report. A Go member has only a version. */
async function requestReport(client: MicroclusterClient, call: Call): Promise<MemberResponse> {
  try {
    return await fetchReport(client, call);
  } catch (error) {
    if (isGoPeer(error)) return requestVersion(client, call);
    return failedResponse(error, errorMessage(error));
  }
}

async function requestVersion(client: MicroclusterClient, call: Call): Promise<MemberResponse> {
  try {
    return { kind: 'no-report', version: (await client.serverInfo(call)).version };
  } catch (error) {
    return { kind: 'unreachable', reason: errorMessage(error) };
  }
}

async function readTable(
  client: MicroclusterClient,
  call: Call,
): Promise<ClusterMember[] | undefined> {
  return client.clusterMembers(call).catch(() => undefined);
}

/** Reads the member table from the first member that can provide it, preferably from one that has a leader. */
async function tableFromPeers(
  { members, table: stale }: ClusterFacts,
  access: MemberAccess,
  call: Call,
): Promise<ClusterMember[] | undefined> {
  if (access.kind === 'skipped') return undefined;
  const withLeader = reportersOf({ members }).filter(({ report }) => report.leader !== '');
  const others = members.filter(({ response }) =>
    response.kind === 'report' ? response.report.database_open : response.kind === 'no-report',
  );
  for (const member of distinct([...withLeader, ...(stale === undefined ? others : [])])) {
    const table = await withMember(member, access.credentials, (client) => readTable(client, call));
    if (table !== undefined) return table;
  }
  return undefined;
}

async function queryMember(
  endpoint: Endpoint,
  access: MemberAccess,
  call: Call,
): Promise<MemberResponse> {
  if (access.kind === 'skipped') return access;
  try {
    return (
      (await checkHostName(endpoint, call)) ??
      (await withMember(endpoint, access.credentials, (client) => requestReport(client, call)))
    );
  } catch (error) {
    return { kind: 'unreachable', reason: errorMessage(error) };
  }
}

/** Resolves the name separately, because a request that times out does not show whether the resolver was the cause. */
async function checkHostName(
  { address }: Endpoint,
  call: Call,
): Promise<MemberResponse | undefined> {
  const { host } = Address.parse(address);
  try {
    await resolver.resolve(host, limitOf(call));
    return undefined;
  } catch (error) {
    const { description } =
      findSystemProblem('connect-member', error) ?? PROBLEMS.RESOLVER_UNAVAILABLE;
    return { kind: 'unreachable', reason: description, isUnresolved: true };
  }
}

async function withMember<T>(
  { address }: Endpoint,
  credentials: MemberCredentials,
  query: (client: MicroclusterClient) => Promise<T>,
): Promise<T> {
  const client = new MicroclusterClient({ address, checkRecipient: true, ...credentials });
  try {
    return await query(client);
  } finally {
    await client.close();
  }
}

/** This member's name and address, from `daemon.yaml` or else from the daemon's report. */
function selfOf(config: Endpoint | undefined, response: MemberResponse): Endpoint | undefined {
  if (config !== undefined && config.address !== '') {
    return { name: config.name, address: config.address };
  }
  if (response.kind !== 'report' || response.report.engine === '') return undefined;
  return { name: response.report.name, address: response.report.address };
}

async function trustedMembers(directory: string): Promise<TrustedMember[]> {
  const files = await readTrustFiles(directory).catch(() => undefined);
  return [...(files?.entries.values() ?? [])];
}

export function requestTimeoutOf(options: CollectOptions): number {
  return options.requestTimeoutMs ?? REQUEST_TIMEOUT_MS;
}
