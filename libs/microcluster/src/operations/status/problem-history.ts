/** What the status routes remember between diagnoses. With a management server, it also survives a restart. */
import { isDeepStrictEqual } from 'node:util';
import { Inject, Injectable } from '@nestjs/common';
import { z } from 'zod';
import { DaemonState } from '../../cluster/member/daemon-state.js';
import { ManagementServer } from '../../http/servers/management-server.js';
import { DAEMON_ARGS, type ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import { STATE_LAYOUT } from '../../state/layout.js';
import { StateDirectory } from '../../state/state-directory.js';
import { jsonFormat, StateFile } from '../../state/state-file.js';
import type { Facts } from '../doctor/facts.js';
import { CollectorElection } from './collector-election.js';
import { updateKnownMembers, type KnownMembers } from './overview.js';
import {
  startsKnownToOthers,
  updateStarts,
  type IdentifiedFinding,
  type ProblemStarts,
} from './problems.js';

export interface Remembered {
  readonly members: KnownMembers;
  readonly problems: ProblemStarts;
}

const NOTHING: Remembered = { members: {}, problems: {} };

const text = z.string().nullable();
const statusFile = new StateFile<Remembered>({
  entry: STATE_LAYOUT.status,
  format: jsonFormat(
    z.object({
      members: z.record(
        z.string(),
        z.object({ version: text, engine: text, management_url: text }),
      ),
      problems: z.record(
        z.string(),
        z.object({ since: z.iso.datetime(), member: z.string(), check: z.string() }),
      ),
    }),
  ),
  onCorrupt: { action: 'ignore', includeReadErrors: true },
});

@Injectable()
export class ProblemHistory {
  private current: Remembered | undefined;
  private saving = Promise.resolve();
  private isClosed = false;

  constructor(
    @Inject(DAEMON_ARGS) private readonly args: ParsedDaemonArgs,
    private readonly state: StateDirectory,
    private readonly lifecycle: DaemonState,
    private readonly management: ManagementServer,
    private readonly election: CollectorElection,
  ) {}

  /** Adds a diagnosis. The file is written only after a change, and a slow disk does not delay the caller. */
  async update(facts: Facts, findings: readonly IdentifiedFinding[]): Promise<Remembered> {
    const previous = this.current ?? (await statusFile.read(this.state.path)) ?? NOTHING;
    const isFirst = this.current === undefined || Object.keys(previous.members).length === 0;
    const starts =
      isFirst || !this.election.isCollector
        ? { ...previous.problems, ...startsKnownToOthers(findings, facts) }
        : previous.problems;
    const updated = {
      members: updateKnownMembers(previous.members, facts),
      problems: updateStarts(starts, findings, facts),
    };
    this.current = updated;
    if (this.management.isEnabled && !this.isClosed && !isDeepStrictEqual(previous, updated)) {
      this.saving = this.saving.then(() => this.save(updated));
    }
    return updated;
  }

  /** The age of each problem in milliseconds. Without background diagnoses, this member does not know them. */
  problemAgesAt(now: Date): Record<string, number> | undefined {
    const starts = Object.entries(this.current?.problems ?? {});
    if (!this.management.isEnabled || !this.election.isCollector || starts.length === 0)
      return undefined;
    return Object.fromEntries(
      starts.map(([id, { since }]) => [id, Math.max(0, now.getTime() - Date.parse(since))]),
    );
  }

  /** Finishes the pending writes and begins no more, because a diagnosis can end after the state directory is unlocked. */
  close(): Promise<void> {
    this.isClosed = true;
    return this.saving;
  }

  private async save(value: Remembered): Promise<void> {
    if (!this.lifecycle.hasMemberState) return;
    await statusFile.write(this.state.path, value).catch((error: unknown) => {
      this.args.logger.warn({ event: 'status-not-saved', error });
    });
  }
}
