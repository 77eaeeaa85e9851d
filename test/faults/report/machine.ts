/** Describes the machine and its load, which are needed to interpret the figures. */
import { cpus, loadavg, totalmem } from 'node:os';

export interface Machine {
  /** The number and model of the CPUs. */
  readonly processors: string;
  readonly memoryGiB: number;
  readonly node: string;
  /** Samples of the one-minute load average, from the start to the end of the run. */
  readonly load: readonly number[];
}

const INTERVAL_MS = 30_000;

/** Samples the load from its creation until {@link describe} is called. */
export class MachineWatch {
  private readonly load = [oneMinuteLoad()];
  private readonly timer = setInterval(() => this.load.push(oneMinuteLoad()), INTERVAL_MS).unref();

  /** Stops sampling and returns the description. */
  describe(): Machine {
    clearInterval(this.timer);
    this.load.push(oneMinuteLoad());
    const models = cpus().map(({ model }) => model.trim());
    return {
      processors: `${models.length} x ${models[0] ?? 'unknown'}`,
      memoryGiB: Math.round(totalmem() / 2 ** 30),
      node: process.version,
      load: this.load,
    };
  }
}

function oneMinuteLoad(): number {
  const [lastMinute = 0] = loadavg();
  return lastMinute;
}
