/** A simulated joiner. It has the steps of `join.ts` in the same order, and the real `StepRun` runs and undoes them. */
import { isClientError } from '../../src/errors/client-error.js';
import type { JoinToken } from '../../src/protocol/join-token.js';
import { parseValue } from '../../src/protocol/parse-body.js';
import { tokenResponseSchema } from '../../src/protocol/schemas.js';
import { zeroTime } from '../../src/protocol/time.js';
import { silentLogger } from '../../src/settings/settings.fixture.js';
import { announce } from '../../src/cluster/join/announce.js';
import { completeJoin } from '../../src/cluster/join/complete-join.js';
import { Failpoints } from '../../src/cluster/member/failpoints.js';
import { StepRun, type Step } from '../../src/cluster/member/steps.js';
import type { CoreTables } from '../../src/cluster/records/core-tables.js';
import { RELEASE, type SimulatedMember, type World } from './member.fixture.js';

const FAILED = 'no member admitted the joiner';

/** Joins the cluster, and rolls back if a step fails. */
export async function join(world: World, member: SimulatedMember, token: JoinToken): Promise<void> {
  if (member.phase !== 'none' || !member.isUp) return;
  member.phase = 'joining';
  member.isJournaled = true;
  const run = new StepRun({ failpoints: new Failpoints(), logger: silentLogger });
  try {
    await run.run(joinSteps(world, member, token));
    member.phase = 'member';
  } catch {
    await run.undo();
    member.isJournaled = false;
  }
}

function joinSteps(world: World, member: SimulatedMember, token: JoinToken): readonly Step[] {
  const contacted = new Set<string>();
  return [
    { done: 'join:noted', run: () => Promise.resolve(), undo: () => member.forget() },
    {
      done: 'join:admitted',
      run: () => enter(world, member, token, contacted),
      undo: () => withdraw(member, [...contacted]),
    },
    {
      done: 'join:database-opened',
      run: () =>
        world.scheduler.effect(member.incarnation, `${member.name} becomes a node`, () => {
          member.hasDatabase = true;
          world.replication.join(member.address);
        }),
    },
    {
      done: 'join:announced',
      async run() {
        const { name, address, identity, services } = member;
        const { certificate } = identity.server;
        await announce(services.peers, { name, address, certificate });
      },
    },
    {
      done: 'join:completed',
      async run() {
        member.isJournaled = false;
        const { certificate } = member.identity.server;
        const coreTables: Pick<CoreTables, 'writeEarly'> = {
          writeEarly: (work) => member.write(work),
        };
        await completeJoin(coreTables, certificate, RELEASE, new Date(world.now()));
      },
    },
  ];
}

/** Imitates startup: rolls back an interrupted join, or restarts as a member. */
export async function start(world: World, member: SimulatedMember): Promise<void> {
  if (member.isJournaled) {
    const known = [...member.contacted, ...member.trust.list().map(({ address }) => address)];
    await withdraw(
      member,
      [...new Set(known)].filter((address) => address !== member.address),
    );
    await member.forget();
    member.isJournaled = false;
    return;
  }
  if (!member.hasDatabase) return;
  const { certificate } = member.identity.server;
  try {
    const row = await member.write(({ members }) => members.byCertificate(certificate));
    if (row === undefined) await member.forget();
    else member.phase = 'member';
  } catch {
    const isNode = world.replication.configuration.some(
      ({ address }) => address === member.address,
    );
    if (isNode) member.crash();
    else await member.forget();
  }
}

async function enter(
  { cluster }: World,
  member: SimulatedMember,
  { secret, joinAddresses }: JoinToken,
  contacted: Set<string>,
): Promise<void> {
  const { name, address, identity, trust } = member;
  member.contacted = joinAddresses;
  for (const at of joinAddresses) {
    try {
      const admission = await member.client(at).addMember({
        name,
        address,
        certificate: identity.server.certificate,
        role: '',
        schema_internal_version: 6,
        schema_external_version: 0,
        last_heartbeat: zeroTime(),
        status: '',
        extensions: [],
        secret,
      });
      parseValue(tokenResponseSchema, admission, 'TokenResponse');
      const members = admission.cluster_members;
      for (const other of [admission.trusted_member, ...members]) {
        contacted.delete(other.address);
        contacted.add(other.address);
      }
      identity.cluster = cluster;
      const others = members.filter((other) => other.name !== name);
      await trust.replace([...others, { name, address, certificate: identity.server.certificate }]);
      return;
    } catch (error) {
      if (mayHaveTakenEffect(error)) contacted.add(at);
    }
  }
  throw new Error(FAILED);
}

function mayHaveTakenEffect(error: unknown): boolean {
  return (
    isClientError(error, 'TIMEOUT', 'DISCONNECTED', 'ABORTED') ||
    (isClientError(error) && (error.status === 503 || error.status === 504))
  );
}

async function withdraw(member: SimulatedMember, addresses: readonly string[]): Promise<void> {
  for (const address of addresses) {
    try {
      await member.client(address).removeMember(member.name, { force: true });
      return;
    } catch (error) {
      if (isClientError(error, 'REPLIED') && error.status === 404) return;
    }
  }
}
