import { expect, it } from 'vitest';
import type { ApplicationCommand } from '../application-command.js';
import { fakeDaemon } from '../daemon.fixture.js';
import { run } from '../program.js';
import { recordingTerminal } from '../terminal.fixture.js';

const text = 'a\u001B[2J\u009B\rb';
const commands: ApplicationCommand[] = [
  { usage: 'own', description: '', run: async ({ terminal }) => terminal.out(text) },
];

it.each([
  ['escapes the output of a built-in command', 'tokens add c2', text, 'a\\u001b[2J\\u009b\\rb\n'],
  ['keeps a dump exact', 'sql .dump', { text }, text],
  ["leaves the output of an application's command unchanged", 'own', null, text],
])('%s', async (_, command, metadata, expected) => {
  const { stateDir } = await fakeDaemon({ metadata });
  const terminal = recordingTerminal();
  await run(['--state-dir', stateDir, ...command.split(' ')], {}, terminal, undefined, {
    commands,
  });
  expect(terminal.printed.out).toBe(expected);
});
