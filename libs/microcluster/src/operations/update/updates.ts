/** The administrator's operations on updates: upload, start and cancel. See `DESIGN.md`. */
import { randomUUID } from 'node:crypto';
import { Readable } from 'node:stream';
import { currentDate } from '@microcluster/dqlite/internal/timers';
import type { CoreTables } from '../../cluster/records/core-tables.js';
import { usingReserve } from '../../database/engine/guarded-engine.js';
import type { UpdateRecord } from '../../database/tables/update-table.js';
import { InvalidValueError } from '../../errors/invalid-value-error.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import type { CoreRequest } from '../../http/core-router/core-route.js';
import { UNFINISHED_PHASES } from '../../protocol/installer.js';
import type { SetupStatus } from '../../protocol/setup.js';
import type { UpdateStatus } from '../../protocol/updates.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import { describePhase, describeUpdate, dryRunOf } from './describe-update.js';
import type { LocalInstaller } from './local-installer.js';
import type { UpdateFollower } from './update-follower.js';
import type { UpdateSurvey } from './update-survey.js';

/** A member that starts repeats the dry run, takes a backup, and then migrates the replicated database. */
const STARTUP_PER_DRY_RUN = 5;

type Upload = Pick<CoreRequest, 'bodyStream' | 'headers' | 'signal'>;

export interface UpdatesDeps {
  readonly args: Pick<ParsedDaemonArgs, 'backups'>;
  readonly identity: Pick<MemberIdentity, 'name'>;
  readonly coreTables: Pick<CoreTables, 'read' | 'write'>;
  readonly installer: LocalInstaller;
  readonly follower: UpdateFollower;
  readonly survey: UpdateSurvey;
}

export class Updates {
  private isReceiving = false;

  constructor(private readonly deps: UpdatesDeps) {}

  /** Without a quorum, it describes the record that this member has last read. */
  async status(signal: AbortSignal): Promise<UpdateStatus> {
    const { args, installer, follower, survey } = this.deps;
    if (installer.unsupported !== null) {
      const unsupported = `This member cannot install an update file, because ${installer.unsupported}`;
      return { unsupported, members: [], plan: null, rollout: null };
    }
    follower.wake();
    const [record, members] = await Promise.all([
      follower.read(signal).catch((error: unknown) => {
        if (follower.lastKnown === undefined) throw error;
        return follower.lastKnown;
      }),
      survey.members(signal),
    ]);
    return describeUpdate(record, members, args.backups.automatic);
  }

  /** Replaces the plan. @returns the file's version @throws InvalidValueError if the file is refused */
  async upload(request: Upload): Promise<string> {
    const { identity, coreTables, follower, survey } = this.deps;
    const { signal } = request;
    const operation = 'upload an update file';
    await coreTables.read(({ update }) => update.requireNoRollout(operation), { signal });
    let uploaded = '';
    await this.receive(request, async ({ manifest: { version, notes }, digest }, store) => {
      const members = (await survey.members(signal)).flatMap(({ name, report }) =>
        report?.unsupported === null ? { name, ...report } : [],
      );
      await requireNewer(version, members);
      const outdated = members.filter((member) => member.version !== version);
      const tester = (outdated.find((it) => !it.is_witness) ?? outdated[0])?.name ?? identity.name;
      const upload = { id: randomUUID(), version, notes, digest, source: identity.name, tester };
      await follower.exclusively(async () => {
        await store();
        await coreTables.write(
          async ({ update }) => {
            await update.requireNoRollout(operation);
            await update.write({ ...(await update.read()), upload });
          },
          { idempotent: true },
        );
      }, signal);
      uploaded = version;
    });
    return uploaded;
  }

  /** Idempotent. @returns the version @throws MicroclusterError `CONFLICT` unless the plan `id` is ready */
  async start(id: string, actor: string, signal: AbortSignal): Promise<string> {
    const { args, installer, follower, survey } = this.deps;
    installer.requireConfig();
    const [seen, members] = await Promise.all([follower.read(signal), survey.members(signal)]);
    const { plan } = describeUpdate(seen, members, args.backups.automatic);
    return this.change(({ upload, ...record }) => {
      if (record.rollout?.id === id) return [undefined, record.rollout.version];
      if (upload?.id !== id || plan?.id !== id) throw outdatedChoice();
      const dryRun = dryRunOf(upload, members);
      if (plan.state !== 'ready' || dryRun === undefined) {
        const [problem] = plan.problems;
        const cause = problem
          ? `${problem.member}: ${problem.message}`
          : 'the members are still checking the file';
        throw conflict(`The update cannot start yet; ${cause}`);
      }
      const waiting = dryRun.waiting_reason !== null;
      const rollout: UpdateRecord['rollout'] = {
        id,
        version: upload.version,
        state: 'backing-up',
        started_by: actor,
        started_at: currentDate().toISOString(),
        ended_at: null,
        backup: null,
        canceled_by: null,
        failure: null,
        turn: null,
        waiting,
        irreversible: false,
        migration_seconds: dryRun.seconds * STARTUP_PER_DRY_RUN,
      };
      return [{ ...record, rollout }, upload.version];
    });
  }

  /** Discards the plan `id`, or rolls the rollout `id` back. @returns the version */
  async cancel(id: string, actor: string, signal: AbortSignal): Promise<string> {
    this.deps.installer.requireConfig();
    const shown = await this.status(signal);
    return this.change(({ upload, rollout, ...record }) => {
      if (upload?.id === id) return [{ ...record, rollout }, upload.version];
      if (rollout?.id !== id) throw outdatedChoice();
      if (rollout.canceled_by !== null || rollout.state === 'rolled-back')
        return [undefined, rollout.version];
      if (
        record.committed === id ||
        rollout.state === 'failed' ||
        shown.rollout?.can_cancel !== true
      )
        throw conflict(`The update to ${rollout.version} can no longer be rolled back`);
      return [
        { ...record, rollout: { ...rollout, state: 'rolling-back', canceled_by: actor } },
        rollout.version,
      ];
    });
  }

  /** Installs a file on a machine that is in no cluster. @throws InvalidValueError if the file is refused */
  async installAlone(request: Upload): Promise<void> {
    const { installer, follower } = this.deps;
    await this.requireIdle();
    await this.receive(request, async ({ manifest, digest }, store) => {
      await requireNewer(manifest.version, [installer]);
      await follower.exclusively(async () => {
        await store();
        follower.standalone = { id: randomUUID(), action: 'standalone', digest };
      }, request.signal);
    });
  }

  /** @throws MicroclusterError `CONFLICT` while a machine that is in no cluster installs an update */
  async requireIdle(): Promise<void> {
    if ((await this.setupStatus())?.progress)
      throw conflict('This machine is installing an update; wait for its end');
  }

  /** `undefined` if this machine has no installer. */
  async setupStatus(): Promise<SetupStatus['update']> {
    const { installer, follower } = this.deps;
    if (installer.unsupported !== null) return undefined;
    const { version } = installer;
    const [pending, status] = [follower.standalone, await installer.status()];
    if (pending !== undefined && pending.id !== status?.id) {
      const { problem } = follower;
      if (problem?.id !== pending.id)
        return { version, progress: 'Checking the file', failure: null };
      return {
        version,
        progress: null,
        failure: { member: null, message: problem.message, log: [] },
      };
    }
    if (status === undefined) return { version, progress: null, failure: null };
    const { phase, standalone, error, log } = status;
    const isRunning =
      UNFINISHED_PHASES.has(phase) || (standalone && (phase === 'checking' || phase === 'checked'));
    const failure =
      standalone && !isRunning && error !== null ? { member: null, message: error, log } : null;
    return { version, progress: isRunning ? describePhase(status) : null, failure };
  }

  /** @param decide returns the new record, if there is one, and the result */
  private change(
    decide: (record: UpdateRecord) => [UpdateRecord | undefined, string],
  ): Promise<string> {
    // The update's own files may have filled the disk, and a cancellation deletes them.
    return usingReserve(() =>
      this.deps.coreTables.write(async ({ update }) => {
        const [record, result] = decide(await update.read());
        if (record !== undefined) await update.write(record);
        return result;
      }),
    );
  }

  private async receive(
    { bodyStream, headers, signal }: Upload,
    accept: Parameters<LocalInstaller['receive']>[2],
  ): Promise<void> {
    this.deps.installer.requireConfig();
    if (this.isReceiving) throw conflict('Another update file is being uploaded; wait for it');
    this.isReceiving = true;
    try {
      // Do not destroy the request, which would also destroy the connection on which an error is sent.
      const bytes = (bodyStream ?? Readable.from([])).iterator({ destroyOnReturn: false });
      await this.deps.installer.receive(bytes, Number(headers['content-length']), accept);
    } catch (cause) {
      // A canceled upload is not a bug in the daemon.
      if (!signal.aborted) throw cause;
      throw new InvalidValueError('The client aborted the upload of the update file', { cause });
    } finally {
      this.isReceiving = false;
    }
  }
}

/** Accepts a version that some machines already have, because an operator may have installed it by hand. */
async function requireNewer(
  version: string,
  machines: readonly { version: string }[],
): Promise<void> {
  const { isNewerVersion, notNewer } = await import('./update-file.js');
  const others = new Set(machines.map((machine) => machine.version)).difference(new Set([version]));
  if (others.size === 0) throw notNewer(version, version);
  for (const installed of others) {
    if (!(await isNewerVersion(version, installed))) throw notNewer(version, installed);
  }
}

function conflict(reason: string): MicroclusterError {
  return new MicroclusterError('CONFLICT', { reason });
}

function outdatedChoice(): MicroclusterError {
  return conflict('That update has been replaced or discarded; look at the current status');
}
