import { expect, it } from 'vitest';
import { profileOf } from './library-profile.js';

it.each([
  ['libdqlite', 11807, true, '1.18.7', true, []],
  ['libdqlite', 11807, false, '1.18.7', true, [/vote twice/, /checkpoint/]],
  ['libdqlite', 11801, false, '1.18.1', true, [/vote twice/]],
  ['libdqlite', 11000, false, '1.11', true, [/vote twice/, /delayed heartbeat/]],
  ['libdqlite', 11900, false, '1.19.0', false, [/vote twice/, /checkpoint/]],
  ['libcowsql', 11508, false, '1.15.8', true, []],
  ['libcowsql', 11600, false, '1.16.0', false, []],
] as const)(
  'describes %s %i (pinned: %s)',
  (name, versionNumber, isPinned, version, hasKnownFormats, risks) => {
    expect(profileOf({ name, file: 'a.so', isPinned, versionNumber })).toEqual({
      name,
      file: 'a.so',
      version,
      isPinned,
      hasKnownFormats,
      dataLossRisks: risks.map((risk) => expect.stringMatching(risk)),
    });
  },
);
