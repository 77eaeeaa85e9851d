import { expect, it } from 'vitest';
import { PeerConnectionPool } from './peer-connection-pool.js';

const members = new Set(['10.0.0.1:1', '10.0.0.2:1']);

it('reuses the connection to each member while the credentials are unchanged', () => {
  const lines = new PeerConnectionPool();
  const line = lines.to('10.0.0.1:1', ['mine', 'cluster'], members);
  expect(line).toBeDefined();
  expect(lines.to('10.0.0.2:1', ['mine', 'cluster'], members)).not.toBe(line);
  expect(lines.to('10.0.0.1:1', ['mine', 'cluster'], members)).toBe(line);
});

it.each([
  ['our certificate', ['new', 'cluster']],
  ['the cluster certificate', ['mine', 'next', 'cluster']],
])('opens a new connection after %s was rotated', (_what, credentials) => {
  const lines = new PeerConnectionPool();
  const line = lines.to('10.0.0.1:1', ['mine', 'cluster'], members);
  const other = lines.to('10.0.0.1:1', credentials, members);
  expect(other).toBeDefined();
  expect(other).not.toBe(line);
});

it('drops the connection to a removed member, and does not reuse it if the member returns', () => {
  const lines = new PeerConnectionPool();
  const line = lines.to('10.0.0.1:1', [], members);
  lines.to('10.0.0.2:1', [], new Set(['10.0.0.2:1']));
  expect(lines.to('10.0.0.1:1', [], members)).not.toBe(line);
  expect(lines.to('10.0.0.3:1', [], members)).toBeUndefined();
});

it('keeps no connections after it is closed', () => {
  const lines = new PeerConnectionPool();
  lines.close();
  expect(lines.to('10.0.0.1:1', [], members)).toBeUndefined();
});
