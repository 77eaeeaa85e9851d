/** Initializes and stops this daemon: `/core/control` (protocol.md, "Endpoints"). */
import { anySignal } from '@microcluster/dqlite/internal/any-signal';
import { performance } from '@microcluster/dqlite/internal/timers';
import { timeLimit } from '@microcluster/dqlite/time-limit';
import { Inject, Injectable } from '@nestjs/common';
import { IdentityRotation } from '../../cluster/certificates/identity-rotation.js';
import { timeBefore } from '../../cluster/hooks/hook-timeout.js';
import { auditActionOf, Membership } from '../../cluster/join/membership.js';
import { Daemon } from '../../cluster/member/daemon.js';
import { CoreRoute, type CoreRequest } from '../../http/core-router/core-route.js';
import { deadlineOf, TIMEOUT_QUERY } from '../../http/core-router/query-parameters.js';
import { parseValue } from '../../protocol/parse-body.js';
import { controlSchema, keyPairSchema } from '../../protocol/schemas.js';
import { type ParsedDaemonArgs, DAEMON_ARGS } from '../../settings/parse-daemon-args.js';

/** The timeout of a caller that states none, in milliseconds. It is the default of `microctl shutdown`. */
const ASSUMED_SHUTDOWN_MS = 120_000;

@Injectable()
export class ControlEndpoints {
  constructor(
    @Inject(DAEMON_ARGS) private readonly args: ParsedDaemonArgs,
    private readonly daemon: Daemon,
    private readonly membership: Membership,
    private readonly rotation: IdentityRotation,
  ) {}

  @CoreRoute('POST', '/core/control', {
    allowedBeforeInit: true,
    doc: {
      summary: 'Bootstrap a cluster, or join one with a token',
      query: TIMEOUT_QUERY,
      body: controlSchema,
    },
  })
  async initialize({ body, query, signal, audit }: CoreRequest): Promise<void> {
    const control = parseValue(controlSchema, body, 'Control');
    audit({
      action: auditActionOf(control),
      target: control.name,
    });
    await this.membership.initialize(control, signal, { deadline: deadlineOf(query) });
  }

  /** Rotates this member's certificate to the given key pair, or to a generated one. */
  @CoreRoute('POST', '/core/control/certificate', {
    scope: 'certificates',
    audit: 'certificate.rotate-member',
    doc: { summary: "Rotate this member's certificate", body: keyPairSchema },
  })
  async replaceCertificate({ body }: CoreRequest): Promise<void> {
    await this.rotation.replace(
      body === undefined ? undefined : parseValue(keyPairSchema, body, 'KeyPair'),
    );
  }

  @CoreRoute('POST', '/core/control/shutdown', {
    scope: 'daemon',
    audit: 'daemon.shutdown',
    allowedBeforeInit: true,
    outlastsDrain: true,
    doc: { summary: 'Stop the daemon', query: TIMEOUT_QUERY },
  })
  async shutdown({ query, signal, afterReply }: CoreRequest): Promise<void> {
    // End a `databaseClose` hook that hangs while the caller still waits for the response.
    const hookMs = timeBefore(
      deadlineOf(query) ?? performance.now() + ASSUMED_SHUTDOWN_MS,
      this.args.timeouts.request,
    );
    const caller = anySignal(signal, timeLimit(hookMs));
    await this.daemon.shutDown(new Promise((resolve) => afterReply(resolve)), caller);
  }
}
