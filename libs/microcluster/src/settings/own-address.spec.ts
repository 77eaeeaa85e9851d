import { expect, it } from 'vitest';
import { parseMemberAddresses } from './member-addresses.js';
import { resolveOwnAddress, wantedAddress } from './own-address.js';

/** Reserved for documentation (RFC 5737), so no machine has it. The tests only try to bind it. */
const GONE = '192.0.2.77:8443';
const NOTHING = { address: undefined, listenAddress: undefined };

function resolved(address: string, recorded: string, others: readonly string[]): Promise<string> {
  return resolveOwnAddress(
    parseMemberAddresses({ address }, {}).address ?? '',
    {
      recorded,
      others,
    },
    {},
  );
}

it.each([':9000', '0.0.0.0:9000', '[::]:9000'])(
  'keeps the recorded IP for %s while the machine has it',
  async (address) => {
    expect(await resolved(address, '127.0.0.2:8443', ['127.0.0.1:1'])).toBe('127.0.0.2:9000');
  },
);

it.each([GONE, 'n1.invalid:8443'])(
  'replaces %s with the source IP of the route to the other members',
  async (recorded) => {
    expect(await resolved(':8443', recorded, ['127.0.0.1:1'])).toBe('127.0.0.1:8443');
  },
);

it('fails if there is no route to take an IP from', async () => {
  await expect(resolveOwnAddress('0.0.0.0:1', { others: [] }, {})).rejects.toThrow('has no route');
});

it('selects the virtual address neither as the recorded IP nor as a source IP', async () => {
  const known = { recorded: '127.0.0.2:1', others: ['127.0.0.1:1'] };
  expect(await resolveOwnAddress('0.0.0.0:1', known, { virtualAddress: '127.0.0.2' })).toBe(
    '127.0.0.1:1',
  );
  await expect(
    resolveOwnAddress('0.0.0.0:1', { others: known.others }, { virtualAddress: '127.0.0.1' }),
  ).rejects.toThrow('has no route');
});

it('prefers the configured address to the recorded one', async () => {
  const member = { recorded: '127.0.0.1:1', others: [] };
  expect(await wantedAddress(NOTHING, member)).toBe('127.0.0.1:1');
  expect(await wantedAddress({ ...NOTHING, address: 'n1:3' }, member)).toBe('n1:3');
});

it('names the setting if the recorded IP is gone, unless the member listens elsewhere', async () => {
  const member = { recorded: GONE, others: [] };
  await expect(wantedAddress(NOTHING, member)).rejects.toThrow(/MICROCLUSTER_ADDRESS.*":8443"/);
  expect(await wantedAddress({ ...NOTHING, listenAddress: '0.0.0.0' }, member)).toBe(GONE);
});
