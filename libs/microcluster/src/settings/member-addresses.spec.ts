import { expect, it } from 'vitest';
import { coreListenAddress, parseMemberAddresses } from './member-addresses.js';

it('reads each address from its option, or else from the environment', () => {
  const environment = {
    MICROCLUSTER_ADDRESS: 'N1.example.com\r',
    MICROCLUSTER_LISTEN_ADDRESS: '0.0.0.0',
  };
  expect(parseMemberAddresses({}, environment)).toEqual({
    address: 'n1.example.com:8443',
    listenAddress: '0.0.0.0',
  });
  expect(parseMemberAddresses({ address: '[FD00::1]:1' }, environment)).toEqual({
    address: '[fd00::1]:1',
    listenAddress: '0.0.0.0',
  });
  expect(parseMemberAddresses({}, { MICROCLUSTER_ADDRESS: '' }).address).toBeUndefined();
});

it.each([
  [{ address: '224.0.0.1:1' }, {}, /^The option address: .*multicast/],
  [{}, { MICROCLUSTER_ADDRESS: 'n1:0' }, /^MICROCLUSTER_ADDRESS: .*from 1 to 65535/],
  [{ listenAddress: 'n1:1' }, {}, /^The option listenAddress: .*literal IP/],
  [{}, { MICROCLUSTER_LISTEN_ADDRESS: 'https://x' }, /^MICROCLUSTER_LISTEN_ADDRESS: .*URL/],
])('rejects %j %j and names the source', (options, environment, message) => {
  expect(() => parseMemberAddresses(options, environment)).toThrow(message);
});

it.each([
  ['10.0.0.1:9000', undefined, /^10\.0\.0\.1:9000$/],
  ['n1:9000', undefined, /^(\[::\]|0\.0\.0\.0):9000$/],
  ['localhost:9000', undefined, /^127\.0\.0\.1:9000$/],
  ['n1:9000', '10.0.0.1', /^10\.0\.0\.1:9000$/],
  ['192.0.2.1:9000', '[::]:8443', /^\[::\]:8443$/],
])('a member at %s with the listen address %s listens on %s', (address, listenAddress, bound) => {
  expect(coreListenAddress(address, { listenAddress })).toMatch(bound);
});
