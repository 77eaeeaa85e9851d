/** What a member tells `microctl support`, in addition to its report for the doctor. */
import { release } from 'node:os';
import { z } from 'zod';
import { processMemory } from '../../database/engine/process-memory.js';
import type { ParsedDaemonArgs } from '../../settings/parse-daemon-args.js';

/** The endpoint. Go members respond with 404. */
export const SUPPORT_PATH = '/core/internal/support';

const plainValues = z.record(z.string(), z.union([z.string(), z.number(), z.boolean()]));

export const memberDetailsSchema = z.object({
  /** The versions of Node and of the operating system, and the size of the machine. */
  system: plainValues,
  settings: plainValues,
  /** The retained events, oldest first. A newer release may have types that the client does not know. */
  events: z.array(z.unknown()),
  /** The metrics of the framework and of the process, in the Prometheus text format. */
  metrics: z.string(),
});
export type MemberDetails = z.output<typeof memberDetailsSchema>;

export async function describeSystem(): Promise<MemberDetails['system']> {
  return {
    node: process.versions.node,
    openssl: process.versions.openssl,
    kernel: release(),
    architecture: process.arch,
    memory_bytes: await processMemory(process.pid).then(
      ({ total }) => total,
      () => 0,
    ),
    uptime_seconds: Math.round(process.uptime()),
  };
}

/** Lists each setting by name, because others hold credentials, or objects of the application. */
export function describeSettings(args: ParsedDaemonArgs): MemberDetails['settings'] {
  const { timeouts, backups } = args;
  return {
    heartbeatIntervalMs: args.heartbeatIntervalMs,
    networkLatencyMs: args.networkLatencyMs,
    voters: args.voters,
    witness: args.witness,
    failureDomain: String(args.failureDomain),
    drainConnectionsTimeout: args.drainConnectionsTimeout,
    maxUntrustedConnections: args.maxUntrustedConnections,
    minimumFreeBytes: args.minimumFreeBytes,
    ...(args.poolSize !== undefined && { poolSize: args.poolSize }),
    ...(args.listenAddress !== undefined && { listenAddress: args.listenAddress }),
    ...Object.fromEntries(Object.entries(timeouts).map(([name, ms]) => [`timeouts.${name}`, ms])),
    ...Object.fromEntries(
      Object.entries(args.servers).flatMap(([name, { maxWriteWaitMs }]) =>
        maxWriteWaitMs === undefined ? [] : [[`servers.${name}.maxWriteWaitMs`, maxWriteWaitMs]],
      ),
    ),
    'backups.automatic': backups.automatic,
    ...(backups.intervalMs !== undefined && { 'backups.intervalMs': backups.intervalMs }),
    ...(backups.keep !== undefined && { 'backups.keep': backups.keep }),
    ...(backups.recipients.length > 0 && { 'backups.encrypted': true }),
  };
}
