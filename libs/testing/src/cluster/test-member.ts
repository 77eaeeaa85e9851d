/** A member that runs in the test's process. The object outlives each run of its application. */
import type { Abstract, INestApplication, LoggerService, Type } from '@nestjs/common';
import { ClusterState } from '@microcluster/nest';
import type { MicroclusterClient } from '@microcluster/nest/client';
import { crashMember, databaseProcessOf } from '@microcluster/nest/testing-seam';
import type { LightMyRequestResponse } from 'fastify';
import { inject, type InjectRequest } from '../inject.js';
import type { ClusterMember, MemberPlan, MemberState } from './cluster-member.js';
import { clientOf } from './member-client.js';
import { endOfLog, logFileOf, MemberLog } from './member-log.js';

/** Creates and starts a member's application. It is called for each start. */
export type ApplicationStart = (
  logger: LoggerService,
  onStopRequest: () => void,
) => Promise<INestApplication>;

/** A member that shares memory and the event loop with the test, so the test can inspect its application. */
export class TestMember implements ClusterMember {
  readonly number: number;
  readonly name: string;
  readonly address: string;
  readonly stateDir: string;
  readonly client: MicroclusterClient;
  readonly standsStillAlone = false;
  private readonly log: MemberLog;
  private application: INestApplication | undefined;
  private current: MemberState = 'stopped';

  constructor(
    plan: MemberPlan,
    private readonly startApplication: ApplicationStart,
  ) {
    this.number = plan.number;
    this.name = plan.name;
    this.address = plan.address;
    this.stateDir = plan.stateDir;
    this.log = new MemberLog(logFileOf(plan));
    this.client = clientOf(plan);
  }

  get state(): MemberState {
    return this.current;
  }

  /**
   * The member's application.
   *
   * @throws Error while the member is stopped or killed
   */
  get app(): INestApplication {
    if (this.application === undefined) {
      throw new Error(
        `Member ${this.name} is ${this.current}; start it before using its application`,
      );
    }
    return this.application;
  }

  /** The ID of its database process, or `undefined` if none is running. */
  get databaseProcess(): number | undefined {
    return this.application === undefined ? undefined : databaseProcessOf(this.application);
  }

  /** Returns a provider from any module of its application. */
  get<T>(token: Type<T> | Abstract<T> | string | symbol): T {
    return this.app.get<T>(token, { strict: false });
  }

  /** Sends a request to one of its routes without a socket. See {@link inject}. */
  inject(request: InjectRequest): Promise<LightMyRequestResponse> {
    return inject(this.app, request);
  }

  async leads(signal: AbortSignal): Promise<boolean> {
    return this.get(ClusterState).isLeader(signal);
  }

  logs(count = 50): string {
    return endOfLog(this.log.file, count);
  }

  async start(): Promise<void> {
    if (this.application !== undefined) throw new Error(`Member ${this.name} is already running`);
    this.application = await this.startApplication(this.log, () => {
      // Stop the member, because a real daemon would exit on a client's shutdown request.
      this.stop().catch((error: unknown) => this.log.error('the requested shutdown failed', error));
    });
    this.current = 'running';
  }

  /** Freezes its database process. */
  pause(): void {
    if (this.current !== 'running') throw new Error(`Member ${this.name} is ${this.current}`);
    this.signalDatabase('SIGSTOP');
    this.current = 'paused';
  }

  resume(): void {
    if (this.current !== 'paused') return;
    this.signalDatabase('SIGCONT');
    this.current = 'running';
  }

  async stop(): Promise<void> {
    this.resume();
    await this.end('stopped', (app) => app.close());
  }

  async kill(): Promise<void> {
    await this.end('killed', async (app) => {
      try {
        await crashMember(app);
      } finally {
        await app.close();
      }
    });
  }

  async close(): Promise<void> {
    try {
      await this.kill();
    } finally {
      await this.client.close();
    }
  }

  private signalDatabase(signal: NodeJS.Signals): void {
    const id = this.databaseProcess;
    if (id !== undefined) process.kill(id, signal);
  }

  private async end(as: MemberState, how: (app: INestApplication) => Promise<void>): Promise<void> {
    const app = this.application;
    if (app === undefined) return;
    this.application = undefined;
    this.current = as;
    await how(app);
  }
}
