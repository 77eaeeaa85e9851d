/** Failpoint actions for in-process members, set separately for each member. */
import { Global, Module, type DynamicModule } from '@nestjs/common';
import {
  FAILPOINT_ACTION,
  type Failpoint,
  type FailpointAction,
} from '@microcluster/nest/testing-seam';

/** The failpoints of one member. */
export class FailpointActions {
  /** Every failpoint that the member has reached. */
  readonly reached = new Set<Failpoint>();
  /** The action for each failpoint. It runs once. */
  private readonly failpoints = new Map<Failpoint, () => Promise<void> | void>();

  private readonly action: FailpointAction = async (point) => {
    this.reached.add(point);
    const happens = this.failpoints.get(point);
    this.failpoints.delete(point);
    await happens?.();
  };

  /** Sets the member's failpoints in the application that imports it. */
  get module(): DynamicModule {
    return {
      module: FailpointActionsModule,
      providers: [{ provide: FAILPOINT_ACTION, useValue: this.action }],
      exports: [FAILPOINT_ACTION],
    };
  }

  /** Removes all actions. */
  clear(): void {
    this.failpoints.clear();
  }

  /** Makes the operation fail the next time that it reaches `point`. */
  failAt(point: Failpoint): void {
    this.failpoints.set(point, () => {
      throw new Error(`stopped at ${point}`);
    });
  }

  /** Makes the operation wait for `event` the next time that it reaches `point`. */
  waitAt(point: Failpoint, event: () => Promise<void>): void {
    this.failpoints.set(point, event);
  }

  /**
   * Makes the operation hang forever the next time that it reaches `point`, so that the test can kill the member there.
   *
   * @returns a promise that resolves when the operation has reached the point
   */
  haltAt(point: Failpoint): Promise<void> {
    return new Promise((resolve) => {
      this.failpoints.set(point, () => {
        resolve();
        return new Promise<void>(() => undefined);
      });
    });
  }
}

@Global()
@Module({})
class FailpointActionsModule {}
