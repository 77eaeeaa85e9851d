/** Collects the files of a support archive from the state directory, the local daemon and all other members. */
import { readMemberCredentials } from '../../client/member-files.js';
import { MicroclusterClient } from '../../client/microcluster-client.js';
import { errorMessage } from '../../errors/causes.js';
import { sameAddress } from '../../protocol/address.js';
import { parseValue } from '../../protocol/parse-body.js';
import { UPDATE_PATH, updateStatusSchema } from '../../protocol/updates.js';
import { enginesOf } from '../doctor/check-database-processes.js';
import {
  collectFacts,
  requestTimeoutOf,
  type CollectOptions,
  type LocalDaemon,
} from '../doctor/collect.js';
import { diagnose } from '../doctor/diagnose.js';
import type { Facts, MemberFacts } from '../doctor/facts.js';
import { fetchReport } from '../doctor/survey-steps.js';
import { allowedFacts, allowedMember, allowedReport, allowedUpdate } from './allowlist.js';
import { ArchiveContents } from './archive-contents.js';
import { collectMember, type Call } from './collect-member.js';
import { collectState } from './collect-state.js';

/** The status of an update waits for the database, and then for the members that do not respond. */
const UPDATE_TIMEOUT_FACTOR = 4;

/** Tells the reader where to find what no archive contains. */
const NEVER_COLLECTED = [
  'Private keys, join tokens, the formation secret, credentials, environment variables and the init configuration',
  "The application's rows, and the metrics of the application and its libraries",
  'The message and data of published events; "microctl events --after start" shows them',
  'The text of the findings of the application and its libraries; "microctl doctor" shows it',
  'The causes and log lines of a failed update; "microctl update status" shows them',
  "The daemons' logs, which the service manager keeps",
];

/** Rejects only if `options.signal` aborts. */
export async function collectSupport(
  daemon: LocalDaemon,
  options: CollectOptions,
): Promise<ArchiveContents> {
  const { signal = new AbortController().signal } = options;
  const call = { signal, timeoutMs: requestTimeoutOf(options) };
  const facts = allowedFacts(await collectFacts(daemon, options));
  const contents = new ArchiveContents();
  const findings = diagnose(facts).map(({ fix: _fix, console: _console, ...finding }) => finding);
  contents.addJson('doctor.json', findings);
  contents.addJson('versions.json', versionsOf(facts));
  if (facts.table === undefined) {
    contents.addMissing('member-table.json', 'No member could provide it');
  } else {
    contents.addJson('member-table.json', facts.table.map(allowedMember));
  }
  options.onProgress?.('Collecting events and metrics');
  await Promise.all([
    collectState(facts, contents),
    (facts.self === undefined ? collectUninitialized : collectUpdate)(
      daemon,
      facts,
      contents,
      call,
    ),
    ...facts.members.map((member) => collectFrom(member, daemon, facts, contents, call)),
  ]);
  // Throw after an abort, because aborted requests would look like unreachable members.
  signal.throwIfAborted();
  contents.addJson('index.json', {
    created: facts.now,
    collected_on: facts.self?.name ?? '',
    files: [...contents.files.keys()].toSorted(),
    missing: contents.missing.toSorted((a, b) => a.item.localeCompare(b.item)),
    never_collected: NEVER_COLLECTED,
  });
  return contents;
}

function versionsOf(facts: Facts): object[] {
  const engines = enginesOf(facts);
  return facts.members.map(({ name, address, response }) => {
    if (response.kind === 'no-report') return { name, address, application: response.version };
    if (response.kind !== 'report') return { name, address };
    const { version, schema_internal_version, schema_external_version } = response.report;
    const engine = engines.find(({ member }) => member === name)?.engine;
    const schema = { internal: schema_internal_version, external: schema_external_version };
    return { name, address, application: version, engine, schema };
  });
}

async function collectFrom(
  member: MemberFacts,
  daemon: LocalDaemon,
  facts: Facts,
  contents: ArchiveContents,
  call: Call,
): Promise<void> {
  const { address, response } = member;
  const folder = `members/${folderOf(member, facts.members)}`;
  if ('reason' in response) return contents.addMissing(folder, response.reason);
  if (response.kind === 'report') {
    contents.addJson(`${folder}/report.json`, {
      ...response.report,
      clock_skew_ms: Math.round(response.skewMs),
    });
  } else {
    contents.addMissing(`${folder}/report.json`, 'The member has no report, like a Go member');
  }
  const isLocal =
    facts.daemonError === undefined && sameAddress(address, facts.self?.address ?? '');
  const connect = async (): Promise<MicroclusterClient> =>
    isLocal
      ? daemon.localClient()
      : new MicroclusterClient({ address, ...(await readMemberCredentials(daemon.stateDir)) });
  await withClient(connect, folder, contents, (client) =>
    collectMember(client, folder, contents, call),
  );
}

/** A daemon that is not in a cluster has no name, and the doctor does not count it as a member. */
async function collectUninitialized(
  daemon: LocalDaemon,
  { daemonError }: Facts,
  contents: ArchiveContents,
  call: Call,
): Promise<void> {
  const folder = 'daemon';
  if (daemonError !== undefined) return contents.addMissing(folder, daemonError);
  await withClient(
    () => daemon.localClient(),
    folder,
    contents,
    async (client) => {
      const { report } = await fetchReport(client, call);
      contents.addJson(`${folder}/report.json`, allowedReport(report));
      await collectMember(client, folder, contents, call);
    },
  );
}

async function collectUpdate(
  daemon: LocalDaemon,
  { daemonError }: Facts,
  contents: ArchiveContents,
  call: Call,
): Promise<void> {
  const file = 'update.json';
  if (daemonError !== undefined) return contents.addMissing(file, daemonError);
  const timeoutMs = UPDATE_TIMEOUT_FACTOR * call.timeoutMs;
  await withClient(
    () => daemon.localClient(),
    file,
    contents,
    async (client) => {
      const body = await client.request('GET', UPDATE_PATH, { ...call, timeoutMs });
      contents.addJson(file, allowedUpdate(parseValue(updateStatusSchema, body, 'update')));
    },
  );
}

async function withClient(
  connect: () => MicroclusterClient | Promise<MicroclusterClient>,
  folder: string,
  contents: ArchiveContents,
  work: (client: MicroclusterClient) => Promise<void>,
): Promise<void> {
  let client: MicroclusterClient | undefined;
  try {
    client = await connect();
    await work(client);
  } catch (error) {
    contents.addMissing(folder, errorMessage(error));
  } finally {
    await client?.close();
  }
}

/** Names come from other machines, so they are made safe as a path. A name that is not unique gets the address. */
function folderOf({ name, address }: MemberFacts, members: readonly MemberFacts[]): string {
  const isUnique = name !== '' && members.filter((other) => other.name === name).length === 1;
  return (isUnique ? name : `${name}@${address}`).replaceAll(/^\.|[^\w.@-]/g, '_');
}
