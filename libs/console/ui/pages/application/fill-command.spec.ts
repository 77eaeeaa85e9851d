import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { fillCommand } from './fill-command.js';

it('keeps a value as text in a shell, inside and outside quotes', () => {
  const value = `it's "$HOME" \`x\` $& {a}\\`;
  const template = String.raw`printf '%s\n' {a} "\"{a}" 'x {a}' \"{a}`;

  const output = execFileSync('sh', ['-c', fillCommand(template, () => value)]);

  expect(String(output)).toBe(`${value}\n"${value}\nx ${value}\n"${value}\n`);
});

it('adds no quotes to a plain value, and names an empty one', () => {
  const command = fillCommand('x "id = {id}" {size}', (name) => (name === 'id' ? '7' : ''));

  expect(command).toBe('x "id = 7" SIZE');
});
