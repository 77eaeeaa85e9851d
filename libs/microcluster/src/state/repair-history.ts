/** `repairs.json`: the damage that this member has found in its copy of the database. */
import { currentDate } from '@microcluster/dqlite/internal/timers';
import { z } from 'zod';
import { SerialQueue } from '../async/serial-queue.js';
import type { EventLogger } from '../errors/log-events.js';
import { STATE_LAYOUT } from './layout.js';
import { storedCauseSchema, type RepairCause } from './repair-cause.js';
import type { StateDirectory } from './state-directory.js';
import { jsonFormat, StateFile } from './state-file.js';

const KEPT_REPAIRS = 20;

const repairSchema = storedCauseSchema.extend({
  /** In milliseconds since 1970, by this machine's clock. */
  time: z.number(),
  /** The ID of the new node, if the member has fetched a new copy. Otherwise it has only replaced a file. */
  node: z.string().optional(),
});
export type Repair = z.output<typeof repairSchema>;

const historySchema = z.object({
  /** Oldest first. */
  repairs: z.array(repairSchema),
  /** What the last verification has found, if the member could not repair it. */
  unrepaired: z.string().optional(),
});
type History = z.output<typeof historySchema>;

const historyFile = new StateFile({
  entry: STATE_LAYOUT.repairs,
  format: jsonFormat(historySchema),
  onCorrupt: { action: 'ignore', includeReadErrors: true },
});

/** A repair that is dated in the future ages too, so a wrong clock has no lasting effect. */
export function ageOf({ time }: Repair, now: Date): number {
  return Math.abs(now.getTime() - time);
}

export interface RepairHistoryDeps {
  readonly state: Pick<StateDirectory, 'path'>;
  readonly logger: Pick<EventLogger, 'warn'>;
}

/** Reads the file each time, because an operator deletes it after checking the disk. */
export class RepairHistory {
  private readonly queue = new SerialQueue();
  private readonly unannounced: (Repair & RepairCause)[] = [];

  constructor(private readonly deps: RepairHistoryDeps) {}

  async read(): Promise<History> {
    return (await historyFile.read(this.deps.state.path)) ?? { repairs: [] };
  }

  /** Idempotent for the same `node`. */
  async add({ kind, damage }: RepairCause, node?: bigint): Promise<void> {
    const repair = { time: currentDate().getTime(), kind, damage, node: node?.toString() };
    this.deps.logger.warn({ event: 'database-repaired', damage });
    this.unannounced.push(repair);
    await this.queue.run(async () => {
      const { repairs, unrepaired } = await this.read();
      const others = repairs.filter((it) => node === undefined || it.node !== repair.node);
      await historyFile.write(this.deps.state.path, {
        repairs: [...others, repair].slice(-KEPT_REPAIRS),
        ...(node === undefined && { unrepaired }),
      });
    });
  }

  setUnrepaired(unrepaired: string | undefined): Promise<void> {
    return this.queue.run(async () => {
      const history = await this.read();
      if (history.unrepaired === unrepaired) return;
      await historyFile.write(this.deps.state.path, { ...history, unrepaired });
    });
  }

  /** The repairs since the last call. One at startup is complete before the member can publish an event. */
  takeUnannounced(): (Repair & RepairCause)[] {
    return this.unannounced.splice(0);
  }
}
