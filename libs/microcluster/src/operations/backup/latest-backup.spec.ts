import { expect, it } from 'vitest';
import { latestOf } from './stored-backups.js';

const inDays = (...days: number[]) =>
  days.map((day) => ({
    owner: 'a',
    size: 1,
    isEncrypted: false,
    location: `day ${day}`,
    time: new Date(Date.now() + day * 86_400_000),
  }));

it('does not choose between a backup that is dated in the future and the others', () => {
  expect(() => latestOf(inDays(-2, -1, 365), '/backups')).toThrow(
    /^day 365 is dated in the future.* is day -1$/,
  );
});

it("chooses the last backup if this machine's clock is behind all of them", () => {
  expect(latestOf(inDays(9_000, 9_001), '/backups').location).toBe('day 9001');
});
