/** Runs the doctor checks and readiness checks of libraries. A check that fails or hangs affects only its own result. */
import { inRootContext } from '@microcluster/dqlite/internal/root-context';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { untilAbort } from '@microcluster/dqlite/until-abort';
import { Injectable } from '@nestjs/common';
import { z } from 'zod';
import { errorMessage } from '../errors/causes.js';
import {
  CHECK_FAILED,
  reportedFindingSchema,
  type ReportedFinding,
} from '../operations/doctor/report.js';
import type { HealthCheck } from '../operations/health/health-report.js';
import { ExtensionMethods, type ExtensionMethod } from './extension-methods.js';

const TIMEOUT_MS = 2_000;

const findingsSchema = z.array(reportedFindingSchema.omit({ check: true }));

@Injectable()
export class ExtensionChecks {
  constructor(private readonly methods: ExtensionMethods) {}

  /** Never rejects. */
  async findings(): Promise<ReportedFinding[]> {
    const results = this.methods
      .callable('doctor')
      .map(async (method): Promise<ReportedFinding[]> => {
        const check = method.name;
        try {
          return findingsSchema.parse(await run(method)).map((finding) => ({ ...finding, check }));
        } catch (error) {
          const reason =
            error instanceof z.ZodError ? 'it returned no findings array' : errorMessage(error);
          const problem = `${CHECK_FAILED}: ${reason}`;
          const repair = 'Fix the other problems first, then run the doctor again';
          return [
            { check, severity: 'warning', problem, repair, summary: CHECK_FAILED, scope: 'member' },
          ];
        }
      });
    return (await Promise.all(results)).flat();
  }

  /** Never rejects. */
  readiness(): Promise<HealthCheck[]> {
    return Promise.all(
      this.methods.callable('readiness').map((method) =>
        run(method).then(
          (): HealthCheck => ({ name: method.name, status: 'ok', reason: 'the check passed' }),
          (error): HealthCheck => ({
            name: method.name,
            status: 'failed',
            reason: errorMessage(error),
          }),
        ),
      ),
    );
  }

  hasReadinessCheck(name: string): boolean {
    return this.methods.callable('readiness').some((method) => method.name === name);
  }

  /** What the failed readiness checks have thrown. Never rejects. */
  async readinessErrors(): Promise<unknown[]> {
    const results = await Promise.allSettled(this.methods.callable('readiness').map(run));
    return results.flatMap((result): unknown[] =>
      result.status === 'rejected' ? [result.reason] : [],
    );
  }
}

async function run({ call }: Pick<ExtensionMethod<'doctor'>, 'call'>): Promise<unknown> {
  const signal = timeLimit(TIMEOUT_MS);
  const result = inRootContext(() => call({ signal }));
  if (await untilAbort(result, signal)) return result;
  throw new Error(`no result within ${TIMEOUT_MS} ms`);
}
