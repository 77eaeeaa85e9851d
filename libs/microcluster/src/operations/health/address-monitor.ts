/** Detects that this machine has lost the IP at which the other members reach it. */
import { resolver } from '@microcluster/dqlite/internal/dialing';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import type { EventLogger } from '../../errors/log-events.js';
import { Address } from '../../protocol/address.js';
import { isLinkLocal, ownIps } from '../../protocol/member-address.js';

/** Shorter than the timeout of a readiness probe. */
const LOOKUP_TIMEOUT_MS = 600;

export interface AddressFacts {
  /** The IP that the Core API is bound to. `undefined` if it listens on all interfaces. */
  readonly bound: string | undefined;
  /** The IPs of the advertised address. Empty if they are unknown. */
  readonly advertised: readonly string[];
  /** The IPs of this machine, without loopback. */
  readonly current: readonly string[];
  /** The IPs that it has had since the daemon started, but has no longer. */
  readonly former: readonly string[];
}

/**
 * Returns why the member is unreachable at its address, or `undefined` if it has not lost it. Only an IP that the
 * machine once had can be lost, so the address of a NAT router or a load balancer never is.
 */
export function decideLostAddress(facts: AddressFacts): string | undefined {
  const { bound, advertised, current, former } = facts;
  const isAdvertised = advertised.some((ip) => current.includes(ip));
  const lost = former.find((ip) => ip === bound || (!isAdvertised && advertised.includes(ip)));
  if (lost !== undefined) return `no network interface has ${lost} anymore`;
  const isOffline = former.some(isRoutable) && !current.some(isRoutable);
  return bound === undefined && isOffline ? 'this machine has no IP address anymore' : undefined;
}

function isRoutable(ip: string): boolean {
  return !isLinkLocal(ip);
}

export interface AddressMonitorDeps {
  readonly identity: { readonly address: string };
  /** The address that the Core API is bound to, or `undefined` while it is closed. */
  readonly boundAddress: () => string | undefined;
  readonly virtualAddress?: { readonly current: string | undefined };
  readonly logger: Pick<EventLogger, 'log' | 'warn'>;
}

/** A socket stays bound when its IP is removed, and receives connections again when the IP returns. */
export class AddressMonitor {
  private readonly seen: Set<string>;
  private isLost = false;

  constructor(private readonly deps: AddressMonitorDeps) {
    this.seen = new Set(this.currentIps());
  }

  /** See {@link AddressMonitorDeps.boundAddress}. */
  get boundAddress(): string | undefined {
    return this.deps.boundAddress();
  }

  /** Returns the result of {@link decideLostAddress}, and logs when it changes. Never rejects. */
  async check(): Promise<string | undefined> {
    const cause = await this.findCause();
    const { identity, logger } = this.deps;
    const { address } = identity;
    if (cause !== undefined && !this.isLost) logger.warn({ event: 'address-lost', address, cause });
    if (cause === undefined && this.isLost) logger.log({ event: 'address-restored', address });
    this.isLost = cause !== undefined;
    return cause;
  }

  private currentIps(): readonly string[] {
    return ownIps({ virtualAddress: this.deps.virtualAddress?.current });
  }

  private async findCause(): Promise<string | undefined> {
    const current = this.currentIps();
    for (const ip of current) this.seen.add(ip);
    const former = [...this.seen].filter((ip) => !current.includes(ip));
    const listener = Address.tryParse(this.boundAddress ?? '');
    const own = Address.tryParse(this.deps.identity.address);
    if (former.length === 0 || listener === undefined || own === undefined) return undefined;
    const advertised = await resolver
      .resolve(own.hostname, timeLimit(LOOKUP_TIMEOUT_MS))
      .catch(() => []);
    const bound = listener.isWildcard ? undefined : listener.hostname;
    return decideLostAddress({ bound, advertised, current, former });
  }
}
