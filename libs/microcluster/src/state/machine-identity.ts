/**
 * Tells a machine from a copy of its disk, which has the same host name, machine ID and files. It uses only what an
 * account without privileges can read, which excludes the firmware's UUID and serial numbers.
 */
import { readdir, readFile, realpath, stat } from 'node:fs/promises';
import path from 'node:path';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { untilAbort } from '@microcluster/dqlite/until-abort';
import { z } from 'zod';
import { interfaces } from '../protocol/member-address.js';

export const machineIdentitySchema = z.object({
  /** The MAC addresses that are least likely to change. */
  cards: z.array(z.string()),
  /** The disks' serial numbers. */
  disks: z.array(z.string()),
  /** The state directory's inode. Only a copy of the files changes it, and a copy of the blocks does not. */
  inode: z.string(),
  /** The state directory's creation time in nanoseconds, if the file system records it. */
  created: z.string().optional(),
});
export type MachineIdentity = z.output<typeof machineIdentitySchema>;

/** What the identity is read from. Tests supply another machine's. */
export interface MachineSources {
  /** The directory that contains `sys` and `proc`. */
  readonly root: string;
  /** The interfaces that are up, with their MAC addresses. */
  readonly interfaces: () => NodeJS.Dict<readonly { readonly mac: string }[]>;
}

interface NetworkCard {
  readonly name: string;
  readonly mac: string;
  /** The device's path in sysfs. A virtual interface, such as a bridge, has none. */
  readonly device?: string;
  readonly isPermanent?: boolean;
}

const SERIAL_FILES = ['serial', 'device/serial', 'device/wwid', 'device/cid'];
/** The kernel may ask the disk for its serial number, and a disk can hang. */
const SERIAL_TIMEOUT_MS = 5_000;
const UPLINK_NAME = /^(?:en|eth|wl|host)/;

/** @throws a system error if `stateDir` cannot be read. Anything else that cannot be read is left out. */
export async function readMachineIdentity(
  stateDir: string,
  sources: MachineSources = { root: '/', interfaces },
): Promise<MachineIdentity> {
  const { ino, birthtimeNs, ctimeNs } = await stat(stateDir, { bigint: true });
  // Without a creation time, Node reports zero or the time of the last change.
  const hasBirthTime = birthtimeNs !== 0n && birthtimeNs !== ctimeNs;
  const disks = await entriesOf(path.join(sources.root, 'sys/block'));
  const deadline = timeLimit(SERIAL_TIMEOUT_MS);
  const serials = disks
    .flatMap((disk) => SERIAL_FILES.map((file) => textOf(disk, file)))
    .map(async (serial) => ((await untilAbort(serial, deadline)) ? serial : ''));
  return {
    cards: (await stableCards(sources)).map(({ mac }) => mac).toSorted(),
    disks: (await Promise.all(serials)).filter((serial) => serial !== '').toSorted(),
    inode: String(ino),
    ...(hasBirthTime && { created: String(birthtimeNs) }),
  };
}

/**
 * One kind of evidence suffices for `copy`, because copies can agree in the others: a hypervisor may give all its
 * guests the same serial number. Adding or removing one of several cards or disks changes nothing.
 *
 * @returns `unknown` if nothing indicates a copy, but no card was recognized either
 */
export function compareMachines(
  recorded: MachineIdentity,
  current: MachineIdentity,
): 'same' | 'copy' | 'unknown' {
  const field = recorded.created && current.created ? 'created' : 'inode';
  if (recorded[field] !== current[field]) return 'copy';
  const [cards, disks] = (['cards', 'disks'] as const).map((kind) =>
    recorded[kind].length > 0 && current[kind].length > 0
      ? current[kind].some((id) => recorded[kind].includes(id))
      : undefined,
  );
  if (cards === false || disks === false) return 'copy';
  return cards ? 'same' : 'unknown';
}

/** Bridges and USB adapters count only if there is nothing else: they come and go, and copies can share their MAC. */
async function stableCards(sources: MachineSources): Promise<readonly NetworkCard[]> {
  const cards = await networkCards(sources);
  if (cards.some(({ device }) => device !== undefined)) {
    const permanent = cards.filter(({ device, isPermanent }) => device && isPermanent);
    return prefer(permanent, ({ device = '' }) => !device.includes('/usb'));
  }
  // Docker, Podman and Kubernetes mount this file, and assign a new MAC address at each start.
  if ((await textOf(sources.root, 'proc/self/mountinfo')).includes(' /etc/hostname ')) return [];
  return prefer(cards, ({ name }) => UPLINK_NAME.test(name));
}

/** Prefers sysfs, which also lists a card without a link or an IP, unless it shows another network namespace. */
async function networkCards({ root, interfaces: listUp }: MachineSources): Promise<NetworkCard[]> {
  const hasMac = ({ mac }: NetworkCard): boolean => /[1-9a-f]/.test(mac);
  const up = Object.entries(listUp())
    .map(([name, addresses]) => ({ name, mac: addresses?.[0]?.mac ?? '' }))
    .filter(hasMac);
  const folders = await entriesOf(path.join(root, 'sys/class/net'));
  const all = (await Promise.all(folders.map(readCard))).filter(hasMac);
  const ownNames = await textOf(root, 'proc/self/net/dev');
  const isOwnNamespace =
    all.every(({ name }) => ownNames.includes(`${name}:`)) &&
    up.every(({ mac }) => all.some((card) => card.mac.startsWith(mac)));
  return isOwnNamespace ? all : up;
}

async function readCard(folder: string): Promise<NetworkCard> {
  const device = await realpath(path.join(folder, 'device')).catch(() => undefined);
  return {
    name: path.basename(folder),
    mac: await textOf(folder, 'address'),
    ...(device !== undefined && { device }),
    isPermanent: (await textOf(folder, 'addr_assign_type')) === '0',
  };
}

function prefer<T>(items: readonly T[], isPreferred: (item: T) => boolean): readonly T[] {
  return items.some(isPreferred) ? items.filter(isPreferred) : items;
}

async function entriesOf(directory: string): Promise<string[]> {
  const names = await readdir(directory).catch(() => []);
  return names.map((name) => path.join(directory, name));
}

async function textOf(directory: string, file: string): Promise<string> {
  return (await readFile(path.join(directory, file), 'utf8').catch(() => '')).trim();
}
