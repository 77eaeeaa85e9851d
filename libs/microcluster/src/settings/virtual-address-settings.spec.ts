import { expect, it } from 'vitest';
import { parseDaemonArgs } from './parse-daemon-args.js';
import { parseVirtualAddress } from './virtual-address-settings.js';

const parse = (text: string) => parseVirtualAddress({ MICROCLUSTER_VIRTUAL_ADDRESS: text });
const ARGS = { stateDir: '/var/lib/x', version: '1' };
const VIRTUAL = { MICROCLUSTER_VIRTUAL_ADDRESS: '192.0.2.100' };

it.each([
  ['', undefined],
  [' 192.0.2.100\r', '192.0.2.100'],
  ['2001:DB8:0::0100', '2001:db8::100'],
  ['2001:db8::', '2001:db8::'],
  ['[2001:db8::100]', '2001:db8::100'],
])('reads %j', (text, expected) => {
  expect(parse(text)).toBe(expected);
});

it.each([
  ...[
    '192.0.2',
    '192.0.2.256',
    '192.0.2.010',
    '192.0.2.100/24',
    '192.0.2.100:3000',
    'notes.example.com',
  ]
    .concat(['[2001:db8::1]:80', '2001:db8::1%eth0', '::ffff:192.0.2.1', '192.0.2.1,192.0.2.2'])
    .concat(['192.0.2.100 # main', '192.0.2.100\n}\nnotify /bin/true'])
    .map((text) => [text, 'is not an IP address']),
  ...[
    '0.0.0.0',
    '127.0.0.2',
    '169.254.0.1',
    '224.0.0.18',
    '255.255.255.255',
    '::',
    '::1',
    'fe80::1',
    'ff02::12',
  ].map((text) => [text, 'cannot move between machines']),
  ['"192.0.2.100"', 'has quotes'],
])('rejects %j', (text, reason) => {
  expect(() => parse(text)).toThrow(reason);
});

it.each([
  { MICROCLUSTER_ADDRESS: '192.0.2.100:8443' },
  { MICROCLUSTER_LISTEN_ADDRESS: '192.0.2.100' },
  {
    MICROCLUSTER_FOUNDERS: 'n1=192.0.2.1,n2=192.0.2.100',
    MICROCLUSTER_NAME: 'n1',
    MICROCLUSTER_SECRET_FILE: '/secret',
  },
])("rejects a member's own address in %j", (variables) => {
  expect(() => parseDaemonArgs(ARGS, { ...VIRTUAL, ...variables })).toThrow(
    "a member's own address",
  );
});

it("accepts a member's recorded address only if the member moves", () => {
  const recorded = { name: 'n1', address: '192.0.2.100:8443' };
  expect(() => parseDaemonArgs(ARGS, VIRTUAL, recorded)).toThrow("a member's own address");
  expect(parseDaemonArgs({ ...ARGS, address: '192.0.2.1' }, VIRTUAL, recorded)).toMatchObject({
    virtualAddress: '192.0.2.100',
  });
});

it('reports overrides without an address', () => {
  const { ignoredSettings } = parseDaemonArgs(ARGS, { MICROCLUSTER_VIRTUAL_ROUTER_ID: '7' });
  expect(ignoredSettings).toMatchObject([{ problem: expect.stringContaining('ROUTER_ID') }]);
});
