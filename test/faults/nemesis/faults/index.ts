/** All faults. */
import type { Layout } from '../../layouts.js';
import type { Fault } from '../fault.js';
import { BOOT_WITH_WRONG_CLOCKS, JUMP_LEADER_CLOCK, SKEW_CLOCKS, STEP_CLOCKS } from './clocks.js';
import { FULL_DISK } from './disk.js';
import { LINK_FAULTS } from './links.js';
import { BUSY_PROCESSORS } from './machine.js';
import { JOIN_AND_LEAVE, TOKEN_USED_TWICE } from './membership.js';
import { MINORITY_FAULTS } from './minority.js';
import { PROCESS_FAULTS } from './processes.js';
import { ROLLING_RESTART } from './rolling.js';
import { STORAGE_FAULTS } from './storage.js';

export { BOOT_WITH_WRONG_CLOCKS, SKEW_CLOCKS, STEP_CLOCKS } from './clocks.js';
export { DELAY_REPLICATION, PARTITION_ALL } from './links.js';
export { MINORITY_FAULTS } from './minority.js';
export { ROLLING_UPGRADE, rollingUpgrade, upgradeMembers } from './rolling.js';

/** The faults of every layout. */
export const FAULTS: readonly Fault[] = [
  ...PROCESS_FAULTS,
  ...LINK_FAULTS,
  SKEW_CLOCKS,
  JUMP_LEADER_CLOCK,
  STEP_CLOCKS,
  BOOT_WITH_WRONG_CLOCKS,
  FULL_DISK,
  ...STORAGE_FAULTS,
  BUSY_PROCESSORS,
  JOIN_AND_LEAVE,
  TOKEN_USED_TWICE,
  ROLLING_RESTART,
];

export function faultsIn({ survives = [] }: Layout): Fault[] {
  return [...FAULTS, ...MINORITY_FAULTS.filter(({ name }) => survives.includes(name))];
}
