/** The options of `DqliteApp`, with their defaults and validation. */
import { DqliteError } from '../errors/index.js';
import type { NodeHost, NodeTransport } from '../node-host.js';
import type { Dial, NodeInfo, NodeRole } from '../values.js';
import { LEAVING_WEIGHT, WITNESS_WEIGHT } from './roles/index.js';

/** A round of the background loop, as passed to {@link DqliteAppOptions.onRound}. */
export interface AppRound {
  readonly leader: NodeInfo;
  readonly members: readonly NodeInfo[];
  /** Whether this node is the leader. */
  readonly isLeader: boolean;
  /** Aborts when the app closes or hands over. The loop then stops waiting for the hook. */
  readonly signal: AbortSignal;
}

/** An event that an operator may want to see in the log. */
export type AppEvent =
  | { readonly type: 'joined'; readonly leader: string }
  | { readonly type: 'ready'; readonly role: NodeRole }
  | {
      readonly type: 'role-changed';
      readonly id: bigint;
      readonly address: string;
      readonly role: NodeRole;
      readonly reason: string;
    }
  | { readonly type: 'leadership-transferred'; readonly address: string }
  | { readonly type: 'round-failed'; readonly error: unknown }
  | { readonly type: 'hook-failed'; readonly error: unknown }
  | { readonly type: 'removed' };

export interface DqliteAppOptions {
  /** An existing directory for Raft's files and the node's own. Each node needs a separate one. */
  readonly directory: string;
  /** The `ip:port` at which other members reach this node. It must stay the same across restarts. */
  readonly address: string;
  /** The addresses of the members to join. Omit it to bootstrap a new cluster. Ignored if the node already exists. */
  readonly join?: readonly string[];
  /**
   * Returns further addresses at which to look for the leader. A node needs them if all voters that it knows have
   * changed their addresses. Default: none.
   */
  readonly discover?: () => readonly string[];
  /** Runs the native node. The app takes ownership of it. */
  readonly host: NodeHost;
  /** Connects to other members. The local node is reached through `host`. */
  readonly dial: Dial;
  /** How Raft connects to its peers. Default: plain TCP. */
  readonly transport?: NodeTransport;
  /**
   * The target number of voters, which must be odd and at least 3. Default 3. More voters tolerate more failures, but
   * slow down writes. A cluster with fewer members uses the largest odd number that it can.
   */
  readonly voters?: number;
  /**
   * Returns the target number of voters before each role decision, if the members share it at runtime. It takes
   * precedence over `voters`. Default: none.
   */
  readonly currentVoters?: (members: readonly NodeInfo[], signal: AbortSignal) => Promise<number>;
  /**
   * Whether this node votes, but transfers leadership as soon as a fit voter has caught up. It ignores `weight`. In
   * failure domain 0, it counts as a domain of its own, so that it gets a vote. Default `false`.
   */
  readonly witness?: boolean;
  /**
   * The target number of stand-bys, at least 0. Default 3. A stand-by already has the log when a voter must be
   * replaced. With 0, a cluster of two has only one copy of the data.
   */
  readonly standBys?: number;
  /** Nodes in the same failure domain are expected to fail together. Default 0. */
  readonly failureDomain?: bigint;
  /**
   * Nodes with a lower weight are preferred as voters. Default 0. The three largest 64-bit values are reserved for a
   * witness, a node that is unfit to lead, and a node that is stopping.
   */
  readonly weight?: bigint;
  /**
   * The interval between rounds. Default 30,000. A lower value adjusts roles sooner after a failure, but sends more
   * probes.
   */
  readonly adjustIntervalMs?: number;
  /** The expected one-way network latency. Default 200. The election timeout is 15 times this value. */
  readonly networkLatencyMs?: number;
  /**
   * How many log entries trigger a snapshot, and how many are kept after it. The default depends on the size of the
   * data.
   */
  readonly snapshot?: { readonly threshold: number; readonly trailing: number };
  /**
   * The free disk space, in bytes, that the pinned engine leaves unless it is the only voter. It rejects a write, and
   * postpones a snapshot, that would leave less. Default 0.
   */
  readonly reservedBytes?: number;
  /** Called after each round once the node is ready. The next round waits for it. */
  readonly onRound?: (round: AppRound) => void | Promise<void>;
  /** Called for each event. It must not throw. */
  readonly onEvent?: (event: AppEvent) => void;
}

/** The options with their defaults applied. */
export type ResolvedOptions = Required<Omit<DqliteAppOptions, WithoutDefault>> &
  Pick<DqliteAppOptions, WithoutDefault>;

type WithoutDefault = 'currentVoters' | 'onRound' | 'onEvent' | 'snapshot';

const WITNESS_DOMAIN = 2n ** 64n - 1n;

/** @throws DqliteError `MISUSE` for a value out of range */
export function resolveOptions(options: DqliteAppOptions): ResolvedOptions {
  const resolved = {
    transport: { kind: 'tcp' } as const,
    join: [],
    discover: () => [],
    voters: 3,
    witness: false,
    standBys: 3,
    failureDomain: 0n,
    weight: 0n,
    adjustIntervalMs: 30_000,
    networkLatencyMs: 200,
    reservedBytes: 0,
    ...options,
  };
  const { voters, standBys, adjustIntervalMs, failureDomain, weight, reservedBytes } = resolved;
  if (!Number.isInteger(voters) || voters < 3 || voters % 2 === 0) {
    throw misuse('voters', 'an odd number, 3 or more');
  }
  if (!Number.isInteger(standBys) || standBys < 0) throw misuse('standBys', 'a number, 0 or more');
  if (!(adjustIntervalMs >= 1)) throw misuse('adjustIntervalMs', 'milliseconds, 1 or more');
  if (!Number.isSafeInteger(reservedBytes) || reservedBytes < 0) {
    throw misuse('reservedBytes', 'an integer, 0 or more');
  }
  if (!isUnsigned(failureDomain)) throw misuse('failureDomain', 'an unsigned 64-bit integer');
  if (!isUnsigned(weight) || weight === LEAVING_WEIGHT) {
    throw misuse('weight', `an unsigned integer below ${LEAVING_WEIGHT}`);
  }
  if (!resolved.witness) return resolved;
  return { ...resolved, weight: WITNESS_WEIGHT, failureDomain: failureDomain || WITNESS_DOMAIN };
}

function isUnsigned(value: bigint): boolean {
  return BigInt.asUintN(64, value) === value;
}

function misuse(option: string, expected: string): DqliteError {
  return new DqliteError('MISUSE', { what: `Option ${option}`, reason: `it must be ${expected}` });
}
