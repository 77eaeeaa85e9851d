/** The doctor's output. */
import type { ConsoleRepair } from '../../protocol/overview.js';

/**
 * - `critical`: something does not work.
 * - `warning`: something will stop working, or one more failure would break it.
 * - `info`: worth knowing.
 */
export type Severity = 'critical' | 'warning' | 'info';

/** The subject of a finding: one of the framework's, or the name of a library's `@DoctorCheck()`. */
export type Check =
  | 'daemon'
  | 'address'
  | 'database'
  | 'quorum'
  | 'membership'
  | 'formation'
  | 'trust'
  | 'certificates'
  | 'versions'
  | 'clocks'
  | 'disk'
  | 'engine'
  | 'backups'
  | (string & {});

/** An automatic repair. It only enforces what the member table and the Raft configuration agree on. */
export type Fix =
  /** Makes the member at `at` trust a member that is in both the member table and the Raft configuration. */
  | {
      readonly kind: 'trust-add';
      readonly at: string;
      readonly member: {
        readonly name: string;
        readonly address: string;
        readonly certificate: string;
      };
    }
  /** Makes the member at `at` stop trusting `name`, which is in neither the member table nor the Raft configuration. */
  | { readonly kind: 'trust-remove'; readonly at: string; readonly name: string }
  /** Makes a private key readable only by its owner. */
  | { readonly kind: 'restrict-key'; readonly path: string };

/** One problem that the doctor found. */
export interface Finding<TFix = Fix> {
  readonly severity: Severity;
  readonly check: Check;
  /** The name of the affected member; empty if the finding concerns the whole cluster. */
  readonly member: string;
  /** A short description, without a final period. */
  readonly problem: string;
  /** What to do. A command follows `run: `, and ends at a semicolon or with its sentence. */
  readonly repair: string;
  /** The problem without application data, if its text may contain some. */
  readonly summary?: string | undefined;
  /** Present if `doctor --fix` can repair the problem. */
  readonly fix?: TFix;
  /**
   * How the console offers the repair, or `null` if it cannot. A test requires it in every check.
   *
   * @internal
   */
  readonly console?: ConsoleRepair | null | undefined;
  /**
   * The members whose absence causes this finding. See `offline-members.ts`.
   *
   * @internal
   */
  readonly offline?: readonly string[] | undefined;
}
