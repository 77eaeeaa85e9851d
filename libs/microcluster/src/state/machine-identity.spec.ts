import { mkdir, mkdtemp, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { compareMachines, readMachineIdentity, type MachineIdentity } from './machine-identity.js';

const scratch = await mkdtemp(path.join(tmpdir(), 'machine-'));
afterAll(() => rm(scratch, { recursive: true, force: true }));

interface Card {
  readonly mac: string;
  readonly bus?: 'pci0' | 'usb1';
  readonly isRandom?: boolean;
  readonly isDown?: boolean;
}
interface Machine {
  readonly cards?: Record<string, Card>;
  /** The interfaces of the process, if sysfs shows another network namespace. */
  readonly namespace?: Record<string, Card>;
  readonly files?: Record<string, string>;
}

/** All machines have the same state directory, as copies of a disk's blocks do. */
async function identityOf({ cards = {}, namespace = cards, files }: Machine) {
  const root = await mkdtemp(path.join(scratch, 'root-'));
  const write = async (file: string, text: string) => {
    await mkdir(path.dirname(path.join(root, file)), { recursive: true });
    await writeFile(path.join(root, file), `${text}\n`);
  };
  for (const [file, text] of Object.entries(files ?? {})) await write(file, text);
  await write('proc/self/net/dev', ['lo', ...Object.keys(namespace), ''].join(': 0\n'));
  for (const [name, { mac, bus, isRandom }] of Object.entries(cards)) {
    await write(`sys/class/net/${name}/address`, mac);
    await write(`sys/class/net/${name}/addr_assign_type`, isRandom ? '1' : '0');
    if (bus === undefined) continue;
    await write(`sys/devices/${bus}/uevent`, '');
    await symlink(`${root}/sys/devices/${bus}`, `${root}/sys/class/net/${name}/device`);
  }
  const up = Object.entries(namespace).filter(([, { isDown }]) => !isDown);
  const interfaces = () => Object.fromEntries(up.map(([name, card]) => [name, [card]]));
  return readMachineIdentity(scratch, { root, interfaces });
}

const virtual = (id: number): Card => ({ mac: `02:00:00:00:00:0${id}` });
const pci = (id: number): Card => ({ ...virtual(id), bus: 'pci0' });
const usb = (id: number): Card => ({ ...virtual(id), bus: 'usb1' });
const disk = (serial: string) => ({ 'sys/block/mmcblk0/device/cid': serial });

describe('the identity of a machine', () => {
  it.each<[string, string, (id: number) => Machine]>([
    ['copy', 'the card', (id) => ({ cards: { eth0: pci(id) } })],
    ['copy', 'a card without a link', (id) => ({ cards: { eth0: { ...pci(id), isDown: true } } })],
    ['copy', 'the only card, on USB', (id) => ({ cards: { eth0: usb(id), br0: virtual(9) } })],
    ['copy', 'the card, but not the adapter', (id) => ({ cards: { eth0: pci(id), eth1: usb(9) } })],
    [
      'copy',
      'the disk, but not the card',
      (id) => ({ cards: { eth0: pci(9) }, files: disk(`${id}`) }),
    ],
    [
      'copy',
      'the card, but not the disk',
      (id) => ({ cards: { eth0: pci(id) }, files: disk('QM1') }),
    ],
    [
      'copy',
      "a system container's uplink",
      (id) => ({ cards: { eth0: virtual(id), docker0: virtual(9) } }),
    ],
    [
      'copy',
      "a namespace's uplink",
      (id) => ({ cards: { eth0: pci(9) }, namespace: { eth0: virtual(id) } }),
    ],
    ['same', 'a bridge', (id) => ({ cards: { eth0: pci(9), docker0: virtual(id) } })],
    ['same', 'a USB adapter', (id) => ({ cards: { eth0: pci(9), eth1: usb(id) } })],
    ['same', 'one of two cards', (id) => ({ cards: { eth0: pci(9), eth1: pci(id) } })],
    ['same', 'the link', (id) => ({ cards: { eth0: { ...pci(9), isDown: id === 2 } } })],
    [
      'unknown',
      'a random address',
      (id) => ({ cards: { eth0: { ...pci(id), isRandom: true } }, files: disk('a') }),
    ],
    [
      'unknown',
      "Docker's address",
      (id) => ({
        cards: { eth0: virtual(id) },
        files: { 'proc/self/mountinfo': '9 1 8:1 /a /etc/hostname rw' },
      }),
    ],
    ['unknown', 'nothing that can be read', () => ({})],
  ])('is "%s" after a change of %s', async (expected, _change, machine) => {
    const [before, after] = [await identityOf(machine(1)), await identityOf(machine(2))];
    expect(compareMachines(before, after)).toBe(expected);
  });

  it('recognizes a copy of the files by the creation time, or else by the inode', () => {
    const compare = (recorded: Partial<MachineIdentity>, current: Partial<MachineIdentity>) => {
      const machine = { cards: ['a'], disks: [], inode: '1' };
      return compareMachines({ ...machine, ...recorded }, { ...machine, ...current });
    };
    expect(compare({ created: '1' }, { created: '2' })).toBe('copy');
    expect(compare({ created: '1' }, { created: '1', inode: '2' })).toBe('same');
    expect(compare({}, { created: '1', inode: '2' })).toBe('copy');
    expect(compare({}, { created: '1' })).toBe('same');
  });
});
