/** The options for starting a member's process. */
import type { Routes } from '@microcluster/nest/testing-seam';
import type { AddressSource } from '../../address-book.js';
import type { TestDaemonArgs } from '../../module/index.js';
import type { MemberPlan } from '../cluster-member.js';
import type { ModuleFile } from './module-file.js';

/** The settings that can be sent to another process, which excludes functions. */
export type ProcessDaemonArgs = Omit<TestDaemonArgs, 'hooks' | 'logger'>;

/** The options that stay the same across restarts of a member. */
export interface MemberLaunch {
  readonly plan: MemberPlan;
  readonly application: ModuleFile;
  /** Kept in the test process, so that a restarted member gets the same addresses. */
  readonly addresses: AddressSource;
  /** Called on each start. */
  readonly daemon: () => ProcessDaemonArgs;
  /** The addresses at which it connects to other members. Default: their real addresses. */
  readonly routes: Routes | undefined;
  readonly env: Readonly<Record<string, string>>;
  readonly execArgv: readonly string[];
}
