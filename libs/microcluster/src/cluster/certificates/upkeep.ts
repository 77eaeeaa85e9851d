/**
 * Periodic certificate tasks: loading renewed files, warning before expiry, and updating members that missed a
 * rotation.
 */
import { BackgroundLoop } from '@microcluster/dqlite/internal/background-loop';
import { currentDate } from '@microcluster/dqlite/internal/timers';
import type { BeforeApplicationShutdown, OnApplicationBootstrap } from '@nestjs/common';
import type { EventLogger } from '../../errors/log-events.js';
import type { ServerListeners } from '../../http/servers/server-listeners.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import type { StateDirectory } from '../../state/state-directory.js';
import type { CertificateCatchUp } from './catch-up.js';
import type { IdentityCatchUp } from './identity-catch-up.js';
import { logExpiry } from './expiry.js';
import { presentedCertificates } from './presented-certificates.js';

/** How often expiry dates are checked, in milliseconds. */
const EXPIRY_INTERVAL = 24 * 3_600_000;
/** How often files are checked for renewal, in milliseconds. Some CAs issue certificates for a single day. */
const RENEWAL_INTERVAL = 3_600_000;
/** The longest interval between two catch-up rounds, in milliseconds. */
const LONGEST_ROUND = 5_000;

export interface CertificateUpkeepDeps {
  /** The heartbeat interval, in milliseconds. */
  readonly intervalMs: number;
  readonly state: StateDirectory;
  readonly identity: MemberIdentity;
  readonly catchUp: Pick<CertificateCatchUp, 'round'>;
  readonly identityCatchUp: Pick<IdentityCatchUp, 'round'>;
  readonly servers: Pick<ServerListeners, 'followRenewals'>;
  readonly logger: EventLogger;
}

/** Runs from application bootstrap until shutdown. */
export class CertificateUpkeep implements OnApplicationBootstrap, BeforeApplicationShutdown {
  private readonly expiry = new BackgroundLoop({
    round: async () => {
      const { state, identity, logger } = this.deps;
      logExpiry(await presentedCertificates(identity, state), currentDate(), logger);
    },
    onError: (error) => this.deps.logger.warn({ event: 'certificate-dates-unknown', error }),
  });
  private readonly renewals = new BackgroundLoop({
    round: () => this.deps.servers.followRenewals(),
  });
  private readonly catchUp = new BackgroundLoop({
    round: async (signal) => {
      await this.deps.catchUp.round(signal);
      await this.deps.identityCatchUp.round(signal);
    },
    onError: (error) => this.deps.logger.warn({ event: 'certificate-catch-up-failed', error }),
  });

  constructor(private readonly deps: CertificateUpkeepDeps) {}

  onApplicationBootstrap(): void {
    this.expiry.wake();
    this.expiry.schedule({ intervalMs: EXPIRY_INTERVAL });
    this.renewals.schedule({ intervalMs: RENEWAL_INTERVAL });
    this.catchUp.schedule({ intervalMs: Math.min(this.deps.intervalMs, LONGEST_ROUND) });
  }

  async beforeApplicationShutdown(): Promise<void> {
    // These two only read files, so the shutdown need not wait for them.
    void this.expiry.stop();
    void this.renewals.stop();
    await this.catchUp.stop(new Error('The daemon is stopping'));
  }
}
