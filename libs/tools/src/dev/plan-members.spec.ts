import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, onTestFinished } from 'vitest';
import { DevState } from './dev-state.js';
import { planMembers, type MemberPlan, type PlanOptions } from './plan-members.js';
import { freePorts, HOST } from './ports.js';

let project: string;

beforeEach(async () => {
  project = await mkdtemp(join(tmpdir(), 'microcluster-plan-'));
});

afterEach(() => rm(project, { recursive: true }));

/** Plans the members as a new run of the tool does. */
async function plan(options: PlanOptions = {}, reset = false): Promise<MemberPlan[]> {
  const state = await DevState.open(project, { reset });
  return planMembers(state, { port: 0, ...options }).finally(() => state.close());
}

async function occupy(port: number): Promise<void> {
  const server = createServer().listen(port, HOST);
  onTestFinished(() => void server.close());
  await once(server, 'listening');
}

it('plans three members with separate ports', async () => {
  const members = await plan();

  expect(members.map(({ name }) => name)).toEqual(['n1', 'n2', 'n3']);
  const addresses = members.flatMap((it) => [it.address, it.httpAddress, it.managementAddress]);
  expect(new Set(addresses.map((address) => address.split(':').at(-1))).size).toBe(9);
});

it('keeps the number and the addresses of the members, and can add more', async () => {
  const [first] = await plan({ members: 1 });

  expect(await plan()).toMatchObject([{ address: first?.address }]);
  expect(await plan({ members: 2 })).toMatchObject([{ address: first?.address }, { name: 'n2' }]);
});

it('needs a reset for fewer members', async () => {
  await plan();

  await expect(plan({ members: 1 })).rejects.toThrow('npm run dev -- --reset --members 1');
  expect(await plan({ members: 1 }, true)).toHaveLength(1);
});

it("reports a member's stored port that is in use", async () => {
  const [, second] = await plan();
  const port = Number(second?.address.split(':')[1]);
  await occupy(port);

  await expect(plan()).rejects.toThrow(
    `Port ${port}, at which the other members reach n2, is in use`,
  );
});

it('skips a port that is in use, unless it was requested', async () => {
  const [port = 0] = await freePorts(1, []);
  await occupy(port);

  expect(await freePorts(2, [], port)).not.toContain(port);
  await expect(plan({ port })).rejects.toThrow(`Cannot listen on port ${port}: it is in use`);
});

it('suggests a reset if its record is damaged', async () => {
  await plan();
  await writeFile(join(project, '.microcluster/dev.json'), '{');

  await expect(plan()).rejects.toThrow(/Cannot read .*dev\.json.*--reset/s);
});
