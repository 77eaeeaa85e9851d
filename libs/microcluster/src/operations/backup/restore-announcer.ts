/** Tells all members about a restore that this member performs. */
import { randomUUID } from 'node:crypto';
import { scaledMs } from '@microcluster/dqlite/internal/cluster-size';
import { isMissingRoute } from '../../client/missing-route.js';
import type { ClusterState } from '../../cluster/hooks/cluster-state.js';
import type { Peers } from '../../cluster/peers/peers.js';
import type { CoreTables, Tables } from '../../cluster/records/core-tables.js';
import type { PendingResponses } from '../../cluster/removal/pending-responses.js';
import { PendingRestoresTable } from '../../database/tables/pending-restores-table.js';
import { UpdateLockTable } from '../../database/tables/update-lock-table.js';
import { UpdateTable } from '../../database/tables/update-table.js';
import { isClientError } from '../../errors/client-error.js';
import type { CoreRequest } from '../../http/core-router/core-route.js';
import { RESTORE_NOTICE_PATH, restoreNoticeReplySchema } from '../../protocol/restore.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import type { SqlExecutor } from '../../settings/schema-update.js';
import type { ClusterEvents } from '../events/cluster-events.js';
import type { RestoreWatcher } from './restore-watcher.js';

export interface RestoreAnnouncerDeps {
  readonly args: Pick<ParsedDaemonArgs, 'logger' | 'timeouts'>;
  readonly cluster: Pick<ClusterState, 'name' | 'witnesses'>;
  readonly coreTables: Pick<CoreTables, 'write'>;
  readonly peers: Pick<Peers, 'others' | 'callEach'>;
  readonly events: Pick<ClusterEvents, 'publish'>;
  readonly responses: Pick<PendingResponses, 'expect'>;
  readonly watcher: Pick<RestoreWatcher, 'notice'>;
}

/** The steps of one restore. */
export interface RestoreAnnouncement {
  /** Call it in the restore's transaction. */
  readonly record: (executor: SqlExecutor) => Promise<void>;
  /** Call it after the commit. It does not fail. @returns the members that an operator must restart */
  readonly publish: () => Promise<string[]>;
}

export class RestoreAnnouncer {
  constructor(private readonly deps: RestoreAnnouncerDeps) {}

  /** No member restarts before `request` has its response, because this one holds the turn until then. */
  begin({ afterReply }: Pick<CoreRequest, 'afterReply'>): RestoreAnnouncement {
    const { cluster, events, responses } = this.deps;
    const id = randomUUID();
    return {
      record: async (executor) => {
        await new UpdateTable(executor).requireNoRollout('restore a backup');
        afterReply(responses.expect());
        afterReply(() => this.releaseTurn(id));
        await new PendingRestoresTable(executor).record(id);
        await new UpdateLockTable(executor).replace(undefined, { id, member: cluster.name });
      },
      publish: () => {
        const message = 'A backup was restored';
        events.publish({ feature: 'backups', name: 'backup-restored', message });
        return this.notifyMembers(id);
      },
    };
  }

  private async notifyMembers(id: string): Promise<string[]> {
    const { args, cluster, peers, watcher } = this.deps;
    const others = peers.others();
    const timeoutMs = args.timeouts.probe + scaledMs(args.timeouts.probe, 100, others.length);
    const [own, replies, witnesses] = await Promise.all([
      watcher.notice(id),
      peers.callEach(
        others,
        async (client) =>
          restoreNoticeReplySchema.parse(
            await client.request('POST', RESTORE_NOTICE_PATH, { body: { id }, timeoutMs }),
          ),
        { atOnce: true },
      ),
      cluster.witnesses().catch(() => []),
    ]);
    const listed = replies.filter((reply) => {
      if ('answer' in reply) return reply.answer.needs_manual_restart;
      if (witnesses.some(({ name }) => name === reply.member.name)) return false;
      // A Go member never notices a restore. A member that times out may be running, and is assumed to be like this one.
      return isClientError(reply.error, 'TIMEOUT') ? own : isMissingRoute(reply.error);
    });
    const names = [...(own ? [cluster.name] : []), ...listed.map(({ member }) => member.name)];
    return names.toSorted((a, b) => a.localeCompare(b, 'en', { numeric: true }));
  }

  /** If this fails, the other members take the turn over after a timeout. */
  private async releaseTurn(id: string): Promise<void> {
    const { args, cluster, coreTables } = this.deps;
    const release = async ({ updateLock }: Tables): Promise<void> => {
      if ((await updateLock.read())?.id === id) await updateLock.release(cluster.name);
    };
    await coreTables
      .write(release, { idempotent: true })
      .catch((error: unknown) => args.logger.debug?.({ event: 'restart-turn-kept', error }));
  }
}
