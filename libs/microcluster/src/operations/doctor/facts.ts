/** All that the doctor's judgement depends on. */
import type { SchemaVersions } from '../../database/tables/schema-versions.js';
import type { ClusterMember } from '../../protocol/schemas.js';
import type { InsecurePath } from '../../state/insecure-paths.js';
import type { MemberReport } from './report.js';

/** Roles by address, names and answers; collected once, judged by a pure function. */
export interface Facts {
  /** Absolute path of the state directory of the member that asks. */
  readonly stateDir: string;
  /** The asking machine's clock. */
  readonly now: Date;
  /** Name and address of the asking member as its files tell them; undefined when it belongs to no cluster. */
  readonly self: { readonly name: string; readonly address: string } | undefined;
  /** Why the local daemon did not answer on its control socket; undefined when it did. */
  readonly daemonError: string | undefined;
  /** The release whose schema updates failed at the last start on this machine, if they did. */
  readonly failedUpdates: SchemaVersions | undefined;
  /** The member table, from the first member that could read it; undefined when nobody could. */
  readonly table: readonly ClusterMember[] | undefined;
  /** Who voted when this machine's database last knew, for when no leader tells; empty when its files do not say. */
  readonly lastNodes: MemberReport['nodes'];
  /** Every machine that any record names, the asking one included. */
  readonly members: readonly MemberFacts[];
  /** Files of the state directory that others than their owner may read although they hold a key. */
  readonly exposedKeys: readonly string[];
  /** Keys of this machine that others could read once, for when its daemon does not tell. */
  readonly recordedKeys: MemberReport['exposed_keys'];
  /** Directories and files of the state that more accounts may write to than may control the daemon. */
  readonly insecurePaths: readonly InsecurePath[];
}

/** One machine. */
export interface MemberFacts {
  readonly name: string;
  readonly address: string;
  readonly response: MemberResponse;
}

/** What came of asking a machine. */
export type MemberResponse =
  | {
      readonly kind: 'report';
      readonly report: MemberReport;
      /** Its clock minus ours, milliseconds; wrong by at most `uncertaintyMs`. */
      readonly skewMs: number;
      readonly uncertaintyMs: number;
    }
  /** It answers, but gives no reports, as members in Go. */
  | { readonly kind: 'no-report'; readonly version: string }
  /** It answers that it does not trust us. */
  | { readonly kind: 'forbidden'; readonly reason: string }
  | { readonly kind: 'unreachable'; readonly reason: string }
  /** It was not asked, because we may not read the key that a member asks with. */
  | { readonly kind: 'skipped'; readonly reason: string };
