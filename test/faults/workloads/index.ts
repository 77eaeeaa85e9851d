/** The workloads by name. */
import { BANK, BankWorkload, JOINT_BANK } from './bank.js';
import { ChangesWorkload } from './changes.js';
import { ListWorkload } from './lists.js';
import { LocalWorkload } from './local.js';
import { LocksWorkload } from './locks.js';
import { QueueWorkload } from './queue.js';
import { RegisterWorkload } from './register.js';
import { ScheduleWorkload } from './schedule.js';
import { SetWorkload } from './set.js';
import type { Clock, ReadExecutions, Workload } from './workload.js';

export { Session, type Reply } from './session.js';
export type { Clock, Workload } from './workload.js';

const WORKLOADS = {
  register: (clock: Clock) => new RegisterWorkload(clock),
  lists: (clock: Clock) => new ListWorkload(clock),
  bank: (clock: Clock) => new BankWorkload(clock, BANK),
  set: (clock: Clock) => new SetWorkload(clock),
  schedule: (clock: Clock, executions: ReadExecutions) => new ScheduleWorkload(clock, executions),
  locks: (clock: Clock) => new LocksWorkload(clock),
  queue: (clock: Clock, executions: ReadExecutions) => new QueueWorkload(clock, executions),
  changes: (clock: Clock, executions: ReadExecutions) => new ChangesWorkload(clock, executions),
  local: (clock: Clock) => new LocalWorkload(clock),
  optimistic: (clock: Clock) => new BankWorkload(clock, JOINT_BANK),
} as const;

export type WorkloadName = keyof typeof WORKLOADS;
export const WORKLOAD_NAMES = Object.keys(WORKLOADS).filter(isWorkloadName);

export function isWorkloadName(name: string): name is WorkloadName {
  return name in WORKLOADS;
}

export function createWorkload(
  name: WorkloadName,
  clock: Clock,
  executions: ReadExecutions,
): Workload {
  return WORKLOADS[name](clock, executions);
}
