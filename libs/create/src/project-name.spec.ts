import { expect, it } from 'vitest';
import { checkProjectName } from './project-name.js';

it.each(['notes', 'my-app', 'k9', 'a'.repeat(32)])('accepts %s', (name) => {
  expect(() => checkProjectName(name)).not.toThrow();
});

it.each([
  ['', '2 to 32 characters'],
  ['a', '2 to 32 characters'],
  ['a'.repeat(33), '2 to 32 characters'],
  ['Notes', 'lowercase letters'],
  ['my_app', 'lowercase letters'],
  ['my.app', 'lowercase letters'],
  ['@shop/notes', 'lowercase letters'],
  ['café', 'lowercase letters'],
  ['notes\n', 'lowercase letters'],
  ['3d', 'start with a letter'],
  ['notes-', 'not end with a hyphen'],
  ['root', 'Debian has a user'],
  ['system', 'would replace a system program'],
  ['no', 'YAML'],
])('rejects %j', (name, reason) => {
  expect(() => checkProjectName(name)).toThrow(reason);
});
