/** Faults of the machine that the members share: CPU contention. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { availableParallelism } from 'node:os';
import { always, type Fault } from '../fault.js';

/** The loop exits when its parent does. */
const BUSY_LOOP = 'const parent = process.ppid; while (process.ppid === parent);';

/** Runs one busy loop per CPU. */
export const BUSY_PROCESSORS: Fault = {
  name: 'busy-processors',
  concerns: 'members',
  isPossible: always,
  async begin() {
    const loops = Array.from({ length: availableParallelism() }, () =>
      spawn(process.execPath, ['-e', BUSY_LOOP], { stdio: 'ignore' }),
    );
    const ended = loops.map((loop) => once(loop, 'exit'));
    return async () => {
      for (const loop of loops) loop.kill('SIGKILL');
      await Promise.all(ended);
    };
  },
};
