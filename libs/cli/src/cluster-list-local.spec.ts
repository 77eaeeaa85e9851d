/** `microctl cluster list --local` on the files of a stopped member. */
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { run } from './program.js';
import { recordingTerminal } from './terminal.fixture.js';

const FILES = {
  'database/cluster.yaml':
    '- {ID: 1, Address: "127.0.0.1:1", Role: 0}\n- {ID: 2, Address: "127.0.0.1:2", Role: 0}\n',
  'database/info.yaml': 'ID: 2\nAddress: 127.0.0.1:2\nRole: 0\n',
  'database/snapshot-3-1200-1': '',
  'database/snapshot-3-1200-1.meta': '',
  'truststore/c1.yaml': 'name: c1\naddress: 127.0.0.1:1\n',
  'truststore/c2.yaml': 'name: c2\naddress: 127.0.0.1:2\n',
};

let stateDir: string;
beforeEach(async () => {
  stateDir = await mkdtemp(join(tmpdir(), 'microctl-'));
  for (const [name, text] of Object.entries(FILES)) {
    await mkdir(dirname(join(stateDir, name)), { recursive: true });
    await writeFile(join(stateDir, name), text);
  }
});
afterEach(() => rm(stateDir, { recursive: true }));

async function list(format: string): Promise<{ out: string; err: string }> {
  const terminal = recordingTerminal();
  const argv = ['--state-dir', stateDir, 'cluster', 'list', '--local', '--format', format];
  expect(await run(argv, {}, terminal)).toBe(0);
  return terminal.printed;
}

it.each([
  ['csv', /^1,c1,127\.0\.0\.1:1,voter,,\n2,c2,127\.0\.0\.1:2,voter,3,1200\n$/],
  ['table', /LOG TERM \| LOG INDEX \|[^]*c2 .*\| 3 +\| 1200 +\|/],
  ['compact', /LOG TERM +LOG INDEX[^]*c2 .* 3 +1200/],
  ['json', /"name":"c1"\},.*"name":"c2","log_term":3,"log_index":1200\}\]/],
  ['yaml', /name: c1\n- id: 2[^]*name: c2\n {2}log_term: 3\n {2}log_index: 1200\n$/],
])("shows the log position in this member's row as %s", async (format, expected) => {
  expect((await list(format)).out).toMatch(expected);
});

it('warns and still lists the members if the log cannot be read', async () => {
  await mkdir(join(stateDir, 'database/open-1'));
  const { out, err } = await list('csv');
  expect(out).toContain('2,c2,127.0.0.1:2,voter,,\n');
  expect(err).toMatch(/^Warning: the log position is unknown\. The Raft log in .* cannot be read/);
});
