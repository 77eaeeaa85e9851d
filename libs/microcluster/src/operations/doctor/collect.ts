/**
 * Collects the doctor's facts from the state directory, the local daemon, and every member that any record mentions.
 */
import { readFile, stat } from 'node:fs/promises';
import path from 'node:path';
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { NodeDirectory } from '@microcluster/dqlite/internal';
import { resolver } from '@microcluster/dqlite/internal/dialing';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { currentDate, performance } from '@microcluster/dqlite/internal/timers';
import type { RequestOptions } from '../../client/exchange.js';
import { readMemberCredentials, type MemberCredentials } from '../../client/member-files.js';
import { MicroclusterClient } from '../../client/microcluster-client.js';
import { readClock } from '../../cluster/clock/read-clock.js';
import { FailedMigrations } from '../../cluster/upgrade/failed-migrations.js';
import { mapWithLimit } from '../../async/concurrency-limiter.js';
import { errorMessage } from '../../errors/causes.js';
import { isClientError } from '../../errors/client-error.js';
import { findSystemProblem } from '../../errors/hints.js';
import { PROBLEMS } from '../../errors/problems.js';
import { Address, sameAddress } from '../../protocol/address.js';
import { parseValue } from '../../protocol/parse-body.js';
import type { ClusterMember } from '../../protocol/schemas.js';
import { exposedKeys } from '../../state/certificates/exposed-keys.js';
import { readDaemonConfigFile } from '../../state/daemon-config.js';
import { findInsecurePaths } from '../../state/insecure-paths.js';
import { isLost } from '../../state/trust/lost-member.js';
import { readTrustFiles } from '../../state/trust/trust-files.js';
import type { TrustedMember } from '../../state/trust/trusted-member.js';
import { withClock } from './clock-probe.js';
import type { Facts, MemberResponse, MemberFacts } from './facts.js';
import { describeCertificate } from './reported-certificate.js';
import { memberReportSchema, REPORT_PATH } from './report.js';
import { SplitProbe } from './split-probe.js';

/** A member that does not respond within this time counts as unreachable. */
const REQUEST_TIMEOUT_MS = 5_000;
const PRIVATE_KEYS = ['server.key', 'cluster.key'];
const GROUP_AND_OTHERS = 0o077;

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
  /** @deprecated Use `requestTimeoutMs`. */
  readonly questionMs?: number;
  /** Called with a description of each step. */
  readonly onProgress?: (step: string) => void;
}

export interface Endpoint {
  readonly name: string;
  readonly address: string;
}

/** Failures become facts for the checks to report. Rejects only if `signal` aborts. */
export async function collectFacts(
  daemon: LocalDaemon,
  options: CollectOptions = {},
): Promise<Facts> {
  const call = { timeoutMs: requestTimeoutOf(options), ...signalOf(options) };
  options.onProgress?.('Querying the local daemon');
  const [config, trusted, files] = await Promise.all([
    readDaemonConfigFile(path.join(daemon.stateDir, 'daemon.yaml')).catch(() => undefined),
    trustedMembers(path.join(daemon.stateDir, 'truststore')),
    readFileFacts(daemon),
  ]);
  const local = daemon.localClient();
  const [localResponse, localTable] = await Promise.all([
    requestReport(local, call),
    readTable(local, call),
  ]);
  await local.close();
  const self = selfOf(config, localResponse);
  const daemonError =
    localResponse.kind === 'unreachable' || localResponse.kind === 'forbidden'
      ? localResponse.reason
      : undefined;

  const endpoints = distinct([
    ...(localTable ?? []),
    ...(self === undefined ? [] : [self]),
    ...trusted,
    ...(localResponse.kind === 'report' ? localResponse.report.trusted : []),
    ...(localResponse.kind === 'report'
      ? localResponse.report.nodes.map(({ address }) => ({ name: '', address }))
      : []),
  ]);
  options.onProgress?.(`Querying ${endpoints.length} members`);
  const credentials = await readMemberCredentials(daemon.stateDir).catch((error: unknown) =>
    errorMessage(error),
  );
  const members = await mapWithLimit(endpoints, async (endpoint): Promise<MemberFacts> => {
    const isSelf = self !== undefined && sameAddress(endpoint.address, self.address);
    const response =
      isSelf && daemonError === undefined
        ? localResponse
        : (lostResponse(endpoint, trusted) ?? (await queryMember(endpoint, credentials, call)));
    return withClock({ ...endpoint, response }, async (address) =>
      typeof credentials === 'string'
        ? undefined
        : readClock({ address, ...credentials }, anySignal(timeLimit(call.timeoutMs), call.signal)),
    );
  });
  options.signal?.throwIfAborted();
  const table = localTable ?? (await tableFromPeers(members, credentials, call));
  const unreachableFrom = await findOneWayPeers(localResponse, members, credentials, call);
  const probe = new SplitProbe(options.signal ?? new AbortController().signal);
  const otherSide = await probe.otherSide(members);
  // Throw after an abort, because aborted requests would look like unreachable members.
  options.signal?.throwIfAborted();
  return {
    ...files,
    now: currentDate(),
    self,
    daemonError,
    formation: localResponse.kind === 'report' ? localResponse.report.formation : undefined,
    settings: localResponse.kind === 'report' ? localResponse.report.settings : undefined,
    table,
    members,
    unreachableFrom,
    otherSide,
  };
}

type FileFacts = Pick<
  Facts,
  | 'stateDir'
  | 'failedUpdates'
  | 'lastNodes'
  | 'exposedKeys'
  | 'recordedKeys'
  | 'insecurePaths'
  | 'certificates'
>;

/** The facts that the state directory provides without a daemon. */
export async function readFileFacts({
  stateDir,
  socketPath,
}: Pick<LocalDaemon, 'stateDir' | 'socketPath'>): Promise<FileFacts> {
  const [lastNodes, readableKeys, recorded, failedUpdates, insecurePaths] = await Promise.all([
    new NodeDirectory(path.join(stateDir, 'database')).readServers().catch(() => undefined),
    findReadableKeys(stateDir),
    exposedKeys(stateDir).catch(() => []),
    new FailedMigrations(stateDir).release().catch(() => undefined),
    stat(socketPath)
      .catch(() => undefined)
      .then((socket) => findInsecurePaths(stateDir, socket?.gid)),
  ]);
  const describeFile = (name: string) =>
    readFile(path.join(stateDir, `${name}.crt`), 'utf8').then(
      (pem) => [describeCertificate(name, pem)],
      () => [],
    );
  return {
    stateDir,
    failedUpdates,
    lastNodes: [...(lastNodes ?? [])],
    exposedKeys: readableKeys,
    recordedKeys: recorded.map(({ name, file }) => ({ name, how: 'file', detail: file })),
    insecurePaths,
    certificates: (await Promise.all(['server', 'cluster'].map(describeFile))).flat(),
  };
}

type Call = { readonly timeoutMs: number; readonly signal?: AbortSignal };

/** Requests a member's report. If the member has no such endpoint, requests its version instead. */
async function requestReport(client: MicroclusterClient, call: Call): Promise<MemberResponse> {
  try {
    return await fetchReport(client, call);
  } catch (error) {
    const status = isClientError(error, 'REPLIED') ? error.status : undefined;
    if (status === 404) return requestVersion(client, call);
    return failedResponse(error, errorMessage(error));
  }
}

/** The response of a member whose report request has failed with `error`. */
export function failedResponse(error: unknown, reason: string): MemberResponse {
  if (isClientError(error, 'REPLIED') && error.status === 403) return { kind: 'forbidden', reason };
  return {
    kind: 'unreachable',
    reason,
    ...(isClientError(error, 'UNTRUSTED') && { isUntrusted: true }),
  };
}

/** A member that a recovery has declared lost is not asked, because its report would describe another cluster. */
export function lostResponse(
  { name }: Endpoint,
  trusted: readonly TrustedMember[],
): MemberResponse | undefined {
  return trusted.some((member) => member.name === name && isLost(member))
    ? { kind: 'unreachable', reason: 'A recovery has declared it lost', isLost: true }
    : undefined;
}

/** Requests a member's report, and compares its clock with the local one. */
export async function fetchReport(
  client: MicroclusterClient,
  options: RequestOptions,
): Promise<MemberResponse> {
  const began = performance.now();
  const body = await client.request('GET', REPORT_PATH, options);
  const tookMs = performance.now() - began;
  const middle = currentDate().getTime() - tookMs / 2;
  const report = parseValue(memberReportSchema, body, 'report');
  return {
    kind: 'report',
    report,
    skewMs: report.time.getTime() - middle,
    uncertaintyMs: tookMs / 2,
  };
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

/** Reads the member table from the first member that can provide it. */
async function tableFromPeers(
  members: readonly MemberFacts[],
  credentials: MemberCredentials | string,
  call: Call,
): Promise<ClusterMember[] | undefined> {
  for (const { response, ...endpoint } of members) {
    const mayHaveTable =
      response.kind === 'no-report' ||
      (response.kind === 'report' && response.report.database_open);
    if (!mayHaveTable || typeof credentials === 'string') continue;
    const table = await withMember(endpoint, credentials, (client) => readTable(client, call));
    if (table !== undefined) return table;
  }
  return undefined;
}

/**
 * Returns the members that respond, but list the local member as unreachable. A member cannot test its own DNS record
 * or port forwarding, because both may differ on its own machine.
 */
async function findOneWayPeers(
  local: MemberResponse,
  members: readonly MemberFacts[],
  credentials: MemberCredentials | string,
  call: Call,
): Promise<string[]> {
  if (local.kind !== 'report' || typeof credentials === 'string') return [];
  const { name: self, listen_address: listenAddress, database_open: isOpen } = local.report;
  if (listenAddress === undefined || !isOpen) return [];
  const peers = members.filter(({ name, response }) => name !== self && response.kind === 'report');
  const tables = await Promise.all(
    peers.map((peer) => withMember(peer, credentials, (client) => readTable(client, call))),
  );
  return peers
    .filter((_, at) => tables[at]?.find(({ name }) => name === self)?.status === 'UNREACHABLE')
    .map(({ name }) => name);
}

async function queryMember(
  endpoint: Endpoint,
  credentials: MemberCredentials | string,
  call: Call,
): Promise<MemberResponse> {
  if (typeof credentials === 'string') return { kind: 'skipped', reason: credentials };
  try {
    return (
      (await checkHostName(endpoint, call)) ??
      (await withMember(endpoint, credentials, (client) => requestReport(client, call)))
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
    await resolver.resolve(host, anySignal(timeLimit(call.timeoutMs), call.signal));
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

async function findReadableKeys(stateDir: string): Promise<string[]> {
  const files = PRIVATE_KEYS.map((name) => path.join(stateDir, name));
  const modes = await Promise.all(files.map((file) => stat(file).catch(() => undefined)));
  return files.filter((_, at) => ((modes[at]?.mode ?? 0) & GROUP_AND_OTHERS) !== 0);
}

/** Removes duplicate addresses. The first occurrence provides the name. */
export function distinct(endpoints: readonly Endpoint[]): Endpoint[] {
  const found: Endpoint[] = [];
  for (const { name, address } of endpoints) {
    if (address === '') continue;
    if (!found.some((endpoint) => sameAddress(endpoint.address, address)))
      found.push({ name, address });
  }
  return found;
}

export function requestTimeoutOf({ requestTimeoutMs, questionMs }: CollectOptions): number {
  return requestTimeoutMs ?? questionMs ?? REQUEST_TIMEOUT_MS;
}

function signalOf({ signal }: CollectOptions): { readonly signal?: AbortSignal } {
  return signal === undefined ? {} : { signal };
}
