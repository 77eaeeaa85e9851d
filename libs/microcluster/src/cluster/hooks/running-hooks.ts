/** Tracks the cluster hooks that are running on this member. */
import { randomUUID } from 'node:crypto';
import { runAsHookCall } from '../../client/hook-call.js';
import type { HookName } from './lifecycle-hooks.js';

export class RunningHooks {
  private readonly calls = new Map<string, HookName>();

  /** The hooks to show to an operator. It omits `heartbeat`, which runs all the time, and which no command waits for. */
  get names(): HookName[] {
    return [...new Set(this.calls.values())].filter((name) => name !== 'heartbeat');
  }

  /** Whether the hook call with this ID has begun on this member, and has not returned. */
  has(hookCall: string | undefined): boolean {
    return hookCall !== undefined && this.calls.has(hookCall);
  }

  async track(name: HookName, hook: () => Promise<void>): Promise<void> {
    const id = randomUUID();
    this.calls.set(id, name);
    try {
      await runAsHookCall(id, hook);
    } finally {
      this.calls.delete(id);
    }
  }
}
