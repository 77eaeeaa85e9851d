/** A health indicator for applications that use `@nestjs/terminus` 12, which is an optional peer dependency. */
import { Injectable } from '@nestjs/common';
import { HealthIndicatorService, type HealthIndicatorResult } from '@nestjs/terminus';
import { failuresOf, type HealthReport } from './health-report.js';
import { Health } from './health.js';

/**
 * Add this to the providers of the module that imports `TerminusModule`.
 *
 * @example
 * \@Get('healthz')
 * \@HealthCheck()
 * check() {
 *   return this.health.check([() => this.member.isReady('cluster')]);
 * }
 */
@Injectable()
export class MicroclusterHealthIndicator {
  constructor(
    private readonly indicators: HealthIndicatorService,
    private readonly health: Health,
  ) {}

  /**
   * Reports `up` if this member can serve requests that use the database.
   *
   * @param key the indicator's name in the result; default `microcluster`
   * @returns a result with each check's reason by name; on failure, `message` lists the failed checks
   */
  async isReady(key = 'microcluster'): Promise<HealthIndicatorResult> {
    return this.indicate(key, await this.health.ready());
  }

  /** Reports `up` if the daemon works. The parameter and the result are the same as for {@link isReady}. */
  async isLive(key = 'microcluster'): Promise<HealthIndicatorResult> {
    return this.indicate(key, this.health.live());
  }

  private indicate(key: string, report: HealthReport): HealthIndicatorResult {
    const session = this.indicators.check(key);
    const checks = Object.fromEntries(report.checks.map(({ name, reason }) => [name, reason]));
    return report.status === 'ok'
      ? session.up({ checks })
      : session.down({ message: failuresOf(report), checks });
  }
}
