import { expect, it } from 'vitest';
import { needsSyntheticHeartbeat } from './busy-node.js';

const SILENT = {
  latencyMs: 200,
  silentMs: 1_000,
  transferIdleMs: undefined,
  isBusy: false,
  isPeerInContact: true,
};

it.each([
  ['the node is busy', { isBusy: true }],
  ['a large message is in transit', { transferIdleMs: 10 }],
  ['a large message has been in transit for minutes', { transferIdleMs: 10, silentMs: 200_000 }],
])('sends a heartbeat while %s', (_, facts) => {
  expect(needsSyntheticHeartbeat({ ...SILENT, ...facts })).toBe(true);
});

it.each([
  ['libdqlite sends its own', { isBusy: true, silentMs: 300 }],
  ['the node is blocked', {}],
  ['the node has been busy for a minute', { isBusy: true, silentMs: 60_000 }],
  ['a message has stalled', { transferIdleMs: 3_000 }],
  [
    'a message has stalled for a minute',
    { transferIdleMs: 60_000, silentMs: 60_000, isBusy: true },
  ],
  ['the peer does not respond', { isBusy: true, transferIdleMs: 10, isPeerInContact: false }],
])('sends none when %s', (_, facts) => {
  expect(needsSyntheticHeartbeat({ ...SILENT, ...facts })).toBe(false);
});
