/** The facts that a daemon collects from the members, as it sends them to `microctl`. */
import { z } from 'zod';
import { timeSchema } from '../../protocol/scalars.js';
import { clusterMemberSchema } from '../../protocol/schemas.js';
import { memberSummarySchema } from './member-summary.js';
import { memberReportSchema } from './report.js';

/** Go members respond with 404. */
export const SURVEY_PATH = '/core/control/survey';
/** The default timeout of each request in a diagnosis that an operator has asked for. */
export const REQUEST_TIMEOUT_MS = 5_000;

const endpoint = z.object({ name: z.string(), address: z.string() });
const skew = z.object({ skewMs: z.number(), uncertaintyMs: z.number() });
const names = z.array(z.string()).readonly();
const flag = z.literal(true).exactOptional();

const responseSchema = z.discriminatedUnion('kind', [
  skew.extend({ kind: z.literal('report'), report: memberReportSchema }),
  z.object({ kind: z.literal('no-report'), version: z.string(), isLate: flag }),
  z.object({ kind: z.literal('forbidden'), reason: z.string() }),
  z.object({ kind: z.literal('unreachable'), reason: z.string(), isLost: flag, isUntrusted: flag }),
  z.object({ kind: z.literal('skipped'), reason: z.string() }),
]);

const memberSchema = endpoint.extend({
  response: responseSchema,
  summary: memberSummarySchema.exactOptional(),
  reachedBy: names.exactOptional(),
  clock: skew.exactOptional(),
});

/** `Facts` describes the fields. */
export const surveySchema = z.object({
  now: timeSchema,
  self: endpoint.optional(),
  formation: memberReportSchema.out.shape.formation,
  settings: memberReportSchema.out.shape.settings,
  table: z.array(clusterMemberSchema).readonly().optional(),
  isTableStale: z.boolean().exactOptional(),
  members: z.array(memberSchema).readonly(),
  unreachableFrom: names,
  otherSide: z
    .array(endpoint.extend({ isRecovered: z.boolean(), hasStopped: flag }))
    .readonly()
    .exactOptional(),
});
