import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { readMachineIdentity } from '../../state/machine-identity.js';
import { currentAddress, rememberInterface, type FollowDeps } from './follow-ip.js';

/** Reserved for documentation (RFC 5737), so no machine has it. The tests send nothing to it. */
const GONE = '192.0.2.77:9000';
const COPY = { notice: expect.stringContaining('may be a copy') };

let deps: FollowDeps;

beforeEach(async () => {
  deps = {
    args: { address: undefined, listenAddress: undefined },
    state: { path: await mkdtemp(join(tmpdir(), 'follow-ip-')) },
    peers: { others: () => [] },
    management: { hasSetup: true },
    virtualAddress: { current: undefined },
  };
  await rememberInterface(deps.state.path, '127.0.0.1:9000', { isChosen: true });
});

afterEach(() => rm(deps.state.path, { recursive: true, force: true }));

async function record(machine: object, isChosen: boolean): Promise<void> {
  const own = await readMachineIdentity(deps.state.path);
  const content = { name: 'lo', machine: { ...own, ...machine }, isChosen };
  await writeFile(join(deps.state.path, 'interface.json'), JSON.stringify(content));
}

it("takes the recorded interface's IP, and keeps the port", async () => {
  expect(await currentAddress(deps, GONE)).toBe('127.0.0.1:9000');
});

it('never takes the virtual address', async () => {
  const holder = { ...deps, virtualAddress: { current: '127.0.0.1' } };
  expect(await currentAddress(holder, GONE)).toMatchObject({
    notice: expect.stringContaining('lo has no IP'),
  });
});

it('keeps a host name and a configured address', async () => {
  expect(await currentAddress(deps, 'n1.invalid:9000')).toBe('n1.invalid:9000');
  expect(await currentAddress({ ...deps, args: { ...deps.args, address: GONE } }, GONE)).toBe(GONE);
});

it('does not move a copy', async () => {
  await record({ inode: '0', created: '1' }, true);
  expect(await currentAddress(deps, GONE)).toMatchObject(COPY);
});

it('moves on unidentified hardware only if the address was chosen on the page', async () => {
  await record({ cards: [], disks: [] }, false);
  expect(await currentAddress(deps, GONE)).toMatchObject(COPY);
  await record({ cards: [], disks: [] }, true);
  expect(await currentAddress(deps, GONE)).toBe('127.0.0.1:9000');
});

it('fails without the setup page', async () => {
  const plain = { ...deps, management: { hasSetup: false } };
  await expect(currentAddress(plain, GONE)).rejects.toThrow('no longer has the address');
});
