/** A cluster of in-process members, each of which can be stopped at any failpoint. */
import { setTimeout as pause } from 'node:timers/promises';
import { Controller, Get, Module, type DynamicModule } from '@nestjs/common';
import { MicroclusterClient } from '@microcluster/nest/client';
import { AllowUntrusted, MicroclusterModule, Server } from '@microcluster/nest';
import { TestCluster, type TestClusterOptions, type TestMember } from '@microcluster/testing';
import type { Failpoint } from '@microcluster/nest/testing-seam';
import { expectRecords } from '../membership/records.js';
import { eventually } from '../support/eventually.js';
import { overSocket } from '../../scripts/demo/requests.mjs';
import { FailpointActions } from './failpoint-actions.js';

/** A halted operation never responds, so calls need a timeout. */
const CALL_TIMEOUT_MS = 120_000;
const TIMEOUT_MS = 120_000;

@Server('additional-api')
@Controller('reports')
class ReportsController {
  @Get() @AllowUntrusted() list(): string[] {
    return [];
  }
}

@Module({
  imports: [
    MicroclusterModule.forRoot({
      stateDir: '/nonexistent',
      version: '1.0.0',
      servers: { 'additional-api': {} },
    }),
  ],
  controllers: [ReportsController],
})
class ApplicationModule {}

@Module({})
class FailpointApplicationModule {}

/** Members `n1`, `n2`, ... of one test. */
export class FailpointCluster implements AsyncDisposable {
  private constructor(
    readonly cluster: TestCluster,
    private readonly failpointsByMember: ReadonlyMap<number, FailpointActions>,
  ) {}

  /**
   * Starts `count` members, and forms a cluster of the first `formed`.
   *
   * @param settings the heartbeat interval
   */
  static async prepare(
    count: number,
    formed: number,
    settings: Pick<TestClusterOptions, 'heartbeatIntervalMs'> = {},
  ): Promise<FailpointCluster> {
    const failpointsByMember = new Map<number, FailpointActions>();
    const moduleFor = ({ number }: { readonly number: number }): DynamicModule => {
      const failpoints = failpointsByMember.get(number) ?? new FailpointActions();
      failpointsByMember.set(number, failpoints);
      return {
        module: FailpointApplicationModule,
        imports: [failpoints.module, ApplicationModule],
      };
    };
    const cluster = await TestCluster.create(moduleFor, {
      ...settings,
      members: count,
      form: false,
    });
    const prepared = new FailpointCluster(cluster, failpointsByMember);
    for (let number = 1; number <= formed; number += 1) {
      if (number === 1) await cluster.bootstrap(1);
      else await cluster.join(number);
    }
    return prepared;
  }

  failpoints(number: number): FailpointActions {
    const failpoints = this.failpointsByMember.get(number);
    if (failpoints === undefined) throw new Error(`There is no member ${number}`);
    return failpoints;
  }

  /** Clears all failpoint actions, including those left by a failed test. */
  clearFailpoints(): void {
    for (const failpoints of this.failpointsByMember.values()) failpoints.clear();
  }

  /** Runs `work` with a client of the member's control socket, and closes the client afterwards. */
  async call<T>(
    { stateDir }: TestMember,
    work: (client: MicroclusterClient) => Promise<T>,
  ): Promise<T> {
    const client = new MicroclusterClient({
      socketPath: `${stateDir}/control.socket`,
      timeoutMs: CALL_TIMEOUT_MS,
    });
    try {
      return await work(client);
    } finally {
      await client.close();
    }
  }

  /** Issues a token, after revoking any that an earlier test left for the name. */
  token(through: number, name: string): Promise<string> {
    return this.call(this.cluster.member(through), async (client) => {
      await client.revokeToken(name).catch(() => undefined);
      return client.issueToken({ name, expire_after: 0n });
    });
  }

  /** Bootstraps or, with a token, joins. */
  initialize(number: number, token = ''): Promise<void> {
    const member = this.cluster.member(number);
    const { name, address } = member;
    const control = { bootstrap: token === '', join_token: token, name, address, config: {} };
    return this.call(member, (client) => client.control(control));
  }

  /** Returns whether the daemon is a member. Waits while it is starting or wiping its state. */
  isMember(number: number): Promise<boolean> {
    const member = this.cluster.member(number);
    return eventually(`${member.name} to have settled`, TIMEOUT_MS, async () => {
      const { status, error } = await overSocket(
        `${member.stateDir}/control.socket`,
        'GET',
        '/core/1.0/cluster',
      );
      if (status === 200) return true;
      if (error === 'Database is not yet initialized') return false;
      throw new Error(error);
    });
  }

  /** Waits until the daemon has wiped its cluster state. */
  async forgotten(number: number): Promise<void> {
    await eventually(`member ${number} to be none`, TIMEOUT_MS, async () => {
      if (await this.isMember(number)) throw new Error('it is still a member');
    });
  }

  async remove(through: number, name: string, force = false): Promise<void> {
    const member = this.cluster.member(through);
    await this.call(member, (client) => client.removeMember(name, { force }));
  }

  /** Removes the member and waits until it has wiped its cluster state. */
  async leave(number: number): Promise<void> {
    await this.remove(1, `n${number}`);
    await this.forgotten(number);
  }

  /** Runs `operation`, kills the member when it reaches `point`, and restarts it. */
  async killAt(number: number, point: Failpoint, operation: () => Promise<unknown>): Promise<void> {
    const halted = this.failpoints(number).haltAt(point);
    const running = operation().then(
      () => 'the operation ended',
      () => 'the operation failed',
    );
    const first = await Promise.race([halted.then(() => 'halted'), running]);
    if (first !== 'halted') throw new Error(`${first} before it reached ${point}`);
    await this.cluster.kill(number);
    await running;
    await this.cluster.start(number);
  }

  /** Like {@link killAt}, for a failpoint that the member reaches after it has responded to `operation`. */
  async killAfter(number: number, point: Failpoint, operation: () => Promise<void>): Promise<void> {
    const halted = this.failpoints(number).haltAt(point);
    await operation();
    await reachedInTime(halted, `member ${number} to stand at ${point}`);
    await this.cluster.kill(number);
    await this.cluster.start(number);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.cluster.close();
  }
}

/** Waits for `reached`, with a timeout. */
async function reachedInTime(reached: Promise<void>, what: string): Promise<void> {
  const over = new AbortController();
  const late = pause(TIMEOUT_MS, undefined, { signal: over.signal }).then(() => {
    throw new Error(`timed out after ${TIMEOUT_MS / 1000} s waiting for ${what}`);
  });
  try {
    await Promise.race([reached, late]);
  } finally {
    over.abort();
    // The aborted timer rejects, and nothing awaits it anymore.
    late.catch(() => undefined);
  }
}

/**
 * Waits until the member table, the Raft configuration and the trust store of each given member list exactly these
 * members.
 */
export async function expectAgreement(
  { cluster }: FailpointCluster,
  ...numbers: readonly number[]
): Promise<void> {
  const members = numbers.map((number) => cluster.member(number));
  await expectRecords(
    members,
    members.map(({ name }) => name),
  );
}
