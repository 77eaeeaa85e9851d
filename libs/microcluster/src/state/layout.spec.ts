import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { expect, it } from 'vitest';
import { scopeOf, STATE_LAYOUT, type StateEntry } from './layout.js';

const PAGE = path.resolve(import.meta.dirname, '../../../../docs/internals/state-files.md');
const entries = Object.values<StateEntry>(STATE_LAYOUT);

it('matches the tables of the reference page', async () => {
  const documented = (await readFile(PAGE, 'utf8'))
    .split('\n')
    .map((line) => line.split('|').map((cell) => cell.trim()))
    .filter((cells) => cells.length === 7 && cells[1]?.startsWith('`'))
    .map((cells) => cells.slice(1, 5).join(' | '));
  const declared = entries.map(({ directory, name, isDirectory, mode, hasPrivateKey, scope }) =>
    [
      `\`${path.join(directory, name)}${isDirectory === true ? '/' : ''}\``,
      mode === undefined ? '' : `0${mode.toString(8)}`,
      hasPrivateKey === true ? 'yes' : '',
      scope === 'member' ? 'yes' : '',
    ].join(' | '),
  );
  expect(documented.toSorted()).toEqual(declared.toSorted());
});

it('has no entry that shadows another', () => {
  for (const { directory, name, scope } of entries) {
    expect(scopeOf(directory, name), name).toBe(scope);
  }
});

it('creates every private key inaccessible to other users', () => {
  const exposed = entries.filter(({ hasPrivateKey, mode = 0 }) => hasPrivateKey && mode & 0o077);
  expect(exposed).toEqual([]);
});

it.each(['daemon_yaml', 'daemon.yaml.old', 'old.daemon.yaml', 'web.key'])(
  'does not claim the file %s',
  (name) => {
    expect(scopeOf('', name)).toBeUndefined();
  },
);
