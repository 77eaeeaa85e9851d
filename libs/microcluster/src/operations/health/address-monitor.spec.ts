import { expect, it } from 'vitest';
import { decideLostAddress, type AddressFacts } from './address-monitor.js';

const [OLD, NEW, ROUTER] = ['10.0.0.1', '10.0.0.2', '192.0.2.1'];
const changed: AddressFacts = { bound: undefined, advertised: [], current: [NEW], former: [OLD] };
const OLD_IS_GONE = 'no network interface has 10.0.0.1 anymore';

it.each<[string, Partial<AddressFacts>, string]>([
  ['is bound to its old IP', { bound: OLD, advertised: [ROUTER] }, OLD_IS_GONE],
  ['advertises its old IP', { advertised: [OLD] }, OLD_IS_GONE],
  ['has only a link-local IP', { current: ['fe80::1'] }, 'this machine has no IP address anymore'],
])('a member has lost its address if it %s', (_, facts, cause) => {
  expect(decideLostAddress({ ...changed, ...facts })).toBe(cause);
});

it.each<[string, Partial<AddressFacts>]>([
  ['gets another IP behind NAT', { advertised: [ROUTER] }],
  ['has a name with its old and its new IP', { advertised: [OLD, NEW] }],
  ['has a name that resolves to loopback locally', { advertised: ['127.0.1.1'] }],
  ['loses an IP that it does not use', { bound: NEW, advertised: [NEW] }],
  ['listens on loopback and goes offline', { bound: '127.0.0.1', current: [] }],
  ['never had a network', { current: [], former: [] }],
])('a member keeps its address if it %s', (_, facts) => {
  expect(decideLostAddress({ ...changed, ...facts })).toBeUndefined();
});
