/** Tells all members when a lease ends. A lost notice only delays them until their next poll. */
import { ClusterBus } from '@microcluster/nest';
import { Injectable } from '@nestjs/common';

const ENDED = 'services.lease-ended';

export interface LeaseEnded {
  /** Absent if several leases may have ended. */
  readonly key?: string;
  /** Present if the lease was taken from its holder. */
  readonly token?: number;
  readonly reason: 'released' | 'expired' | 'broken';
}

@Injectable()
export class LeaseNotices {
  constructor(private readonly bus: ClusterBus) {}

  announce(notice: LeaseEnded): void {
    this.bus.emit(ENDED, notice);
  }

  /** @returns a function that unsubscribes */
  onEnded(listener: (notice: LeaseEnded) => void): () => void {
    return this.bus.on(ENDED, listener);
  }
}
