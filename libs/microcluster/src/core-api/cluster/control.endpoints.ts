/** Initializes and stops this daemon: `/core/control` (protocol.md, "Endpoints"). */
import { Injectable } from '@nestjs/common';
import { IdentityRotation } from '../../cluster/certificates/identity-rotation.js';
import { Membership } from '../../cluster/join/membership.js';
import { Daemon } from '../../cluster/member/daemon.js';
import { CoreRoute, type CoreRequest } from '../../http/core-router/core-route.js';
import { parseValue } from '../../protocol/parse-body.js';
import { controlSchema, keyPairSchema } from '../../protocol/schemas.js';

@Injectable()
export class ControlEndpoints {
  constructor(
    private readonly daemon: Daemon,
    private readonly membership: Membership,
    private readonly rotation: IdentityRotation,
  ) {}

  @CoreRoute('POST', '/core/control', {
    allowedBeforeInit: true,
    doc: { summary: 'Bootstrap a cluster, or join one with a token', body: controlSchema },
  })
  async initialize({ body, signal, audit }: CoreRequest): Promise<void> {
    const control = parseValue(controlSchema, body, 'Control');
    audit({
      action: control.bootstrap ? 'cluster.bootstrap' : 'cluster.join',
      target: control.name,
    });
    await this.membership.initialize(control, signal);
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
    doc: { summary: 'Stop the daemon' },
  })
  async shutdown({ signal, afterReply }: CoreRequest): Promise<void> {
    await this.daemon.shutDown(new Promise((resolve) => afterReply(resolve)), signal);
  }
}
