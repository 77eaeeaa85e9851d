/** `microctl locks`, and the doctor check of the locks. */
import {
  CliCommand,
  CliGroup,
  DoctorCheck,
  type CheckFinding,
  type CliCall,
} from '@microcluster/nest';
import { Injectable } from '@nestjs/common';
import { Locks, type LockInfo } from './locks.js';
import { Singletons } from './singletons.js';

@Injectable()
@CliGroup('locks', 'List and break the locks of the application')
export class LocksOperations {
  constructor(
    private readonly locks: Locks,
    private readonly singletons: Singletons,
  ) {}

  @CliCommand('list', {
    description: 'List the locks that are held',
    scope: 'jobs:read',
    readOnly: true,
    columns: ['name', 'member', 'fencingToken', 'acquiredAt', 'ttlMs'],
  })
  list(): Promise<LockInfo[]> {
    return this.locks.list();
  }

  @CliCommand('break <name>', {
    description: 'Take a lock from its holder',
    scope: 'jobs:write',
    confirm: 'The holder may keep running for a moment after another one starts. Break the lock?',
  })
  async break({ args: [name = ''] }: CliCall): Promise<string> {
    await this.locks.break(name);
    return `Broke the lock "${name}"`;
  }

  @DoctorCheck('locks')
  async check(): Promise<CheckFinding[]> {
    if (this.singletons.failures.size === 0) return [];
    const held = new Set((await this.locks.list()).map(({ name }) => name));
    return [...this.singletons.failures]
      .filter(([name]) => !held.has(name))
      .map(([name, reason]) => ({
        severity: 'warning',
        scope: 'cluster',
        problem: `The singleton "${name}" is not running. Its last error was: ${reason}`,
        summary: `The singleton "${name}" is not running`,
        repair: 'Fix the cause. The task restarts by itself within 30 s',
        console: null,
      }));
  }
}
