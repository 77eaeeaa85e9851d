/** `SCHEMA_UPDATE` in an online and a waiting upgrade. The program only requests a restart, which the test performs. */
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import type { Daemon } from '../support/daemon.js';
import { form, online, prepare, restartAs, waiting } from './releases.js';

const POLL = { timeout: 120_000 };
/** Its first run in the cluster fails. */
const PROGRAM = `#!/bin/sh
if mkdir "$0.failed"; then exit 1; fi
echo $PPID >> "$0.requests"
`;

const logged = (member: Daemon, text: string) =>
  expect.poll(() => member.log(1_000), POLL).toContain(text);

it.each(['EXPAND', 'CONTRACT'])(
  'members take turns after a failed program, and skip a rolled-back member (%s)',
  async (mark) => {
    await using cluster = await prepare(3, '1');
    const [first, ...others] = cluster.members;
    const program = join(cluster.directory, 'update');
    await writeFile(program, PROGRAM, { mode: 0o755 });
    const requests = async () =>
      (await readFile(`${program}.requests`, 'utf8')).trim().split('\n').map(Number);
    for (const member of others) member.nextEnvironment['SCHEMA_UPDATE'] = program;
    await form(cluster.members);
    const release = { RELEASE: '2', [mark]: '2' };

    await restartAs(first, release);
    await expect.poll(requests, POLL).toHaveLength(1);
    const [pid] = await requests();
    const [second, third] = others[0].pid === pid ? others : others.toReversed();
    await logged(third, `${second.name} is being upgraded`);
    expect((await first.tryControl('doctor')).out).toContain(
      `The automatic upgrade of ${third.name} is waiting`,
    );
    expect(await requests()).toEqual([pid]);

    await restartAs(second, { ...release, SCHEMA_UPDATE: program });
    await expect.poll(requests, POLL).toEqual([pid, third.pid]);
    expect(await second.request('GET', '/1.0/entries')).toMatchObject({ status: 200 });

    await restartAs(second, { RELEASE: '1', SCHEMA_UPDATE: program });
    await online(second);
    await logged(second, 'rolled back from schema version 2');
    expect(await requests()).toHaveLength(2);
  },
  300_000,
);

it('members take turns in a waiting upgrade', async () => {
  await using cluster = await prepare(3, '1');
  const [first, ...others] = cluster.members;
  const program = join(cluster.directory, 'update');
  await writeFile(program, PROGRAM, { mode: 0o755 });
  const requests = async () =>
    (await readFile(`${program}.requests`, 'utf8')).trim().split('\n').map(Number);
  for (const member of others) member.nextEnvironment['SCHEMA_UPDATE'] = program;
  await form(cluster.members);

  await restartAs(first, { RELEASE: '2' });
  await expect.poll(requests, POLL).toHaveLength(1);
  const [pid] = await requests();
  const [second, third] = others[0].pid === pid ? others : others.toReversed();
  await logged(third, `${second.name} is being upgraded`);
  expect(await requests()).toEqual([pid]);

  await restartAs(second, { RELEASE: '2' });
  await waiting(second, 1);
  await expect.poll(requests, POLL).toEqual([pid, third.pid]);
}, 300_000);
