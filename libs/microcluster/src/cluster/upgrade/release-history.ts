/** Remembers the last releases that this member has served with, so that the status can name the targets of a rollback. */
import path from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { schemaOf, type SchemaState } from '../../database/migrations/apply/schema-state.js';
import { APPLICATION } from '../../database/tables/compatibility-table.js';
import type { UpgradeReport } from '../../protocol/upgrade-report.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';
import { STATE_LAYOUT } from '../../state/layout.js';
import { jsonFormat, StateFile } from '../../state/state-file.js';
import { planUpgrade, type MarkedRelease } from './plan-upgrade.js';

/** The running release and five earlier ones. */
const MAX_ENTRIES = 6;

const entrySchema = z.object({
  /** `null` only in an entry that version 0.6 or earlier has derived from the database. */
  version: z.string().nullable(),
  internal: z.int(),
  kinds: z.record(z.string(), z.array(z.enum(['expand', 'contract', 'unmarked']))),
  extensions: z.array(z.string()).readonly(),
  compatibility: z
    .object({ requiredSchema: z.int(), optionalExtensions: z.array(z.string()).readonly() })
    .optional(),
});
type Entry = z.output<typeof entrySchema>;

/** Oldest first. Stored in the database directory, so that it is wiped together with the database. */
const file = new StateFile<Entry[]>({
  entry: STATE_LAYOUT.releaseHistory,
  format: jsonFormat(z.array(entrySchema)),
  onCorrupt: { action: 'ignore', includeReadErrors: true },
});

export class ReleaseHistory {
  private member = '';
  private earlier: readonly Entry[] = [];

  constructor(
    private readonly args: Pick<ParsedDaemonArgs, 'stateDir' | 'version' | 'logger'>,
    private readonly running: MarkedRelease,
  ) {}

  async load(member: string): Promise<void> {
    this.member = member;
    const entries = (await file.read(this.directory)) ?? [];
    // Drop the later entries, which are no longer earlier releases after a rollback.
    const position = entries.findIndex((entry) => isDeepStrictEqual(entry, this.entry));
    this.earlier = position === -1 ? entries : entries.slice(0, position);
  }

  /** Records that the running release serves. Never rejects, because the member does not need its history. */
  async save(): Promise<void> {
    const entries = [...this.earlier, this.entry].slice(-MAX_ENTRIES);
    this.earlier = entries.slice(0, -1);
    try {
      if (!isDeepStrictEqual(await file.read(this.directory), entries)) {
        await file.write(this.directory, entries);
      }
    } catch (error) {
      this.args.logger.warn({ event: 'release-not-recorded', error });
    }
  }

  /** Starts the history of a new cluster. */
  begin(): Promise<void> {
    this.earlier = [];
    return this.save();
  }

  /** Oldest first. A version is `null` if it is unknown, or the same as the running release's. */
  earlierReleases(state: SchemaState): NonNullable<UpgradeReport['earlier']> {
    return this.earlier.map((entry) => ({
      version: entry.version === this.args.version ? null : entry.version,
      usable: canStart(this.member, releaseOf(entry), state),
    }));
  }

  private get directory(): string {
    return path.join(this.args.stateDir, STATE_LAYOUT.database.name);
  }

  private get entry(): Entry {
    const { versions, kinds, extensions, compatibility } = this.running;
    return {
      version: this.args.version,
      internal: versions.internal,
      kinds: Object.fromEntries([...kinds].map(([owner, list]) => [owner, [...list]])),
      extensions,
      compatibility,
    };
  }
}

/** A start compares the release with the other members, and then with the database. */
function canStart(member: string, release: MarkedRelease, state: SchemaState): boolean {
  const { checks } = planUpgrade(member, release, state);
  return (
    Object.values(checks).every(({ kind }) => kind === 'proceed') &&
    release.versions.internal === state.internal &&
    [...release.kinds].every(
      ([owner, { length }]) => length >= schemaOf(state, owner).oldestCompatible,
    )
  );
}

function releaseOf({ internal, kinds, extensions, compatibility }: Entry): MarkedRelease {
  const versions = { internal, external: kinds[APPLICATION]?.length ?? 0 };
  return { versions, kinds: new Map(Object.entries(kinds)), extensions, compatibility };
}
