/** Power cuts of any members, and damage, errors and hangs on the disk of one member at a time. */
import { readFileSync, rmSync, statSync, truncateSync } from 'node:fs';
import { basename, join } from 'node:path';
import {
  batchesIn,
  CLOSED,
  filesIn,
  flipBit,
  OPEN,
  SNAPSHOT,
} from '../../../../libs/dqlite/test/disk/damage.fixture.js';
import type { DiskFaults } from '../../../../libs/dqlite/test/disk/faulty-disk.fixture.js';
import { eventually } from '../../../support/eventually.js';
import type { Member } from '../../cluster/member.js';
import type { Random } from '../../random.js';
import { take, type Fault, type FaultContext, type Heal } from '../fault.js';

/** A member stops repairing itself after this many repairs in a day. */
const MAX_DAMAGES = 3;
/** The manual's limit for a member to notice that it cannot store entries. */
const NOTICE_MS = 30_000;

function onDisks(name: string, begin: Fault['begin']): Fault {
  return {
    name,
    concerns: 'disks',
    isPossible: ({ members }) => members.every(({ disk }) => disk !== undefined),
    begin,
  };
}

/** Tears the writes in flight. The member's next start is a boot. */
async function cutPower({ disk, daemon }: Member, random: Random): Promise<void> {
  const loss = { share: random.pick([0.1, 0.5, 1]), seed: random.integer(0, 2 ** 30) };
  await disk?.cutPower(() => daemon.destroy(), loss);
}

/** It does not wait, because the members may need another one that is healed later. The nemesis waits for all. */
const boot =
  (victims: readonly Member[]): Heal =>
  async () =>
    victims.forEach(({ daemon }) => daemon.spawn());

async function powerCut(context: FaultContext, count: number): Promise<Heal> {
  const { cluster, taken, random } = context;
  const free = cluster.members.filter((member) => !taken.has(member));
  const victims = free.slice(0, count).map(() => take(context));
  await Promise.all(victims.map((victim) => cutPower(victim, random)));
  return boot(victims);
}

/** The guarantees hold for a minority, so only one disk is bad at a time. */
function takeDisk(context: FaultContext, candidates?: readonly Member[]): Member {
  if (context.hasBadDisk) throw new Error('another disk is bad');
  context.hasBadDisk = true;
  return take(context, candidates);
}

/** Damages one file that a start reads, and describes the damage. */
function damage(directory: string, random: Random): string {
  const segments = [CLOSED, OPEN].flatMap((kind) => filesIn(directory, kind));
  const used = (file: string): number =>
    segments.includes(file)
      ? (batchesIn(readFileSync(file)).at(-1)?.end ?? 0)
      : statSync(file).size;
  const files = [...segments.filter(used).slice(-2), ...filesIn(directory, SNAPSHOT).slice(-1)];
  // A spare may have none.
  if (files.length === 0) return 'found no file to damage';
  const file = random.pick(files);
  const offset = random.integer(0, used(file) - 1);
  const [description, inflict] = random.pick<[string, () => unknown]>([
    [`flipped a bit at byte ${offset} of`, () => flipBit(file, offset)],
    [`kept ${offset} bytes of`, () => truncateSync(file, offset)],
    ['deleted', () => rmSync(file)],
  ]);
  inflict();
  return `${description} ${basename(file)}`;
}

/** Lasts at least until the member fails its readiness probe. The healing fails if that took too long. */
async function badDisk(
  context: FaultContext,
  faults: DiskFaults,
  heal: (victim: Member) => Promise<unknown>,
): Promise<Heal> {
  const victim = takeDisk(context);
  await victim.disk?.set(faults);
  const noticed = eventually(`${victim.name} to notice its disk`, NOTICE_MS, async () => {
    const { status } = await victim.daemon.request('GET', '/core/1.0/readyz');
    if (status === 200) throw new Error('it is ready');
  });
  await noticed.catch(() => undefined);
  return async () => {
    await heal(victim);
    await noticed;
  };
}

export const STORAGE_FAULTS: readonly Fault[] = [
  onDisks('power-cut', (context) =>
    powerCut(context, context.random.integer(1, context.cluster.members.length - 1)),
  ),
  onDisks('power-cut-all', (context) => powerCut(context, Infinity)),
  onDisks('damage-files', async (context) => {
    const victim = takeDisk(
      context,
      context.cluster.members.filter(({ damages }) => damages < MAX_DAMAGES),
    );
    // No power cut, after which damage to the newest writes cannot be told from a torn write.
    await victim.daemon.destroy();
    const description = damage(join(victim.daemon.stateDir, 'database'), context.random);
    context.cluster.options.log(`  ${victim.name}: ${description}`);
    await victim.disk?.sync();
    victim.damages += 1;
    return boot([victim]);
  }),
  // ext4 stays read-only after its journal has failed, so the machine reboots.
  onDisks('fail-disk', (context) =>
    badDisk(context, { failsWritesOf: '' }, (victim) =>
      cutPower(victim, context.random).then(boot([victim])),
    ),
  ),
  onDisks('hang-disk', (context) =>
    badDisk(context, { hangs: true }, async ({ disk }) => disk?.set()),
  ),
  onDisks('slow-disk', async (context) => {
    const { disk } = takeDisk(context);
    await disk?.set({ flushMs: 500 });
    return async () => disk?.set();
  }),
];
