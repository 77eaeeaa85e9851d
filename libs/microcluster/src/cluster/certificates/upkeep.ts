/**
 * Periodic certificate tasks: loading renewed files, warning before expiry, and updating members that missed a
 * rotation.
 */
import { clearInterval, currentDate, setInterval } from '@microcluster/dqlite/internal/timers';
import type {
  BeforeApplicationShutdown,
  LoggerService,
  OnApplicationBootstrap,
} from '@nestjs/common';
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
  readonly logger: LoggerService;
}

/** Runs from application bootstrap until shutdown. */
export class CertificateUpkeep implements OnApplicationBootstrap, BeforeApplicationShutdown {
  private readonly closing = new AbortController();
  private readonly timers: NodeJS.Timeout[] = [];
  private running: Promise<void> | undefined;

  constructor(private readonly deps: CertificateUpkeepDeps) {}

  onApplicationBootstrap(): void {
    void this.warn();
    this.every(EXPIRY_INTERVAL, () => void this.warn());
    this.every(RENEWAL_INTERVAL, () => void this.deps.servers.followRenewals());
    this.every(Math.min(this.deps.intervalMs, LONGEST_ROUND), () => {
      this.running ??= this.round();
    });
  }

  async beforeApplicationShutdown(): Promise<void> {
    for (const timer of this.timers) clearInterval(timer);
    this.closing.abort(new Error('The daemon is stopping'));
    await this.running;
  }

  /** Checks the validity period of each of this member's certificates. Never rejects. */
  async warn(): Promise<void> {
    const { state, identity, logger } = this.deps;
    try {
      logExpiry(await presentedCertificates(identity, state), currentDate(), logger);
    } catch (error) {
      logger.warn({ event: 'certificate-dates-unknown', error });
    }
  }

  private async round(): Promise<void> {
    try {
      await this.deps.catchUp.round(this.closing.signal);
      await this.deps.identityCatchUp.round(this.closing.signal);
    } catch (error) {
      if (!this.closing.signal.aborted) {
        this.deps.logger.warn({ event: 'certificate-catch-up-failed', error });
      }
    } finally {
      this.running = undefined;
    }
  }

  private every(milliseconds: number, action: () => void): void {
    this.timers.push(setInterval(action, milliseconds).unref());
  }
}
