/** Compacts the database (protocol.md, "Compaction"). */
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { Inject, Injectable } from '@nestjs/common';
import { Daemon } from '../../cluster/member/daemon.js';
import { MemberRuntime } from '../../cluster/member/member-runtime.js';
import { CoreRoute, type CoreRequest } from '../../http/core-router/core-route.js';
import { compact, type CompactionDeps } from '../../operations/compaction/compaction.js';
import { StorageSurvey } from '../../operations/resources/storage-survey.js';
import {
  memberStorageSchema,
  STORAGE_PATH,
  type MemberStorage,
} from '../../protocol/member-storage.js';
import { compactionReplySchema, type CompactionReply } from '../../protocol/schemas.js';
import { DAEMON_ARGS, type ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';

@Injectable()
export class CompactionEndpoints {
  private readonly deps: CompactionDeps;

  constructor(
    @Inject(DAEMON_ARGS) args: ParsedDaemonArgs,
    private readonly daemon: Daemon,
    runtime: MemberRuntime,
    private readonly survey: StorageSurvey,
  ) {
    this.deps = { args, runtime, survey };
  }

  /** It has no scope of its own, because an application may already have declared any new name. */
  @CoreRoute('POST', '/core/1.0/database/compact', {
    scope: 'sql',
    audit: 'database.compact',
    doc: {
      summary: 'Release the space of deleted data on all members',
      reply: compactionReplySchema,
    },
  })
  compact({ signal }: CoreRequest): Promise<CompactionReply> {
    return compact(this.deps, anySignal(signal, this.daemon.signal));
  }

  @CoreRoute('GET', STORAGE_PATH, {
    doc: { summary: "Report this member's free disk space and memory", reply: memberStorageSchema },
  })
  storage(): Promise<MemberStorage> {
    return this.survey.local();
  }
}
