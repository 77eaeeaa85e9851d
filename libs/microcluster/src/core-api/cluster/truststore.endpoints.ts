/** Propagates trust store changes across the cluster: `/core/internal/truststore` (protocol.md, "Endpoints"). */
import { Injectable } from '@nestjs/common';
import { IdentityRotation } from '../../cluster/certificates/identity-rotation.js';
import { TrustPropagation } from '../../cluster/peers/trust-propagation.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import { CoreRoute, type CoreRequest } from '../../http/core-router/core-route.js';
import { parseValue } from '../../protocol/parse-body.js';
import { announcedCertificateSchema, clusterMemberLocalSchema } from '../../protocol/schemas.js';

@Injectable()
export class TruststoreEndpoints {
  constructor(
    private readonly propagation: TrustPropagation,
    private readonly rotation: IdentityRotation,
  ) {}

  @CoreRoute('POST', '/core/internal/truststore', {
    audit: 'trust.add',
    allowedBeforeInit: true,
    doc: { summary: 'Trust a new member', body: clusterMemberLocalSchema },
  })
  async add({ body, context, audit }: CoreRequest): Promise<void> {
    const member = parseValue(clusterMemberLocalSchema, body, 'ClusterMemberLocal');
    audit({ target: member.name });
    await this.propagation.add(member, { fanOut: !context.isNotification });
  }

  /** A member is about to rotate its certificate. Only that member may announce it. */
  @CoreRoute('PUT', '/core/internal/truststore/{name}', {
    allowedBeforeInit: true,
    doc: {
      summary: 'Temporarily trust an additional certificate for a member',
      body: announcedCertificateSchema,
    },
  })
  announce({ params, body, context }: CoreRequest): void {
    const name = params['name'] ?? '';
    if (context.peer?.name !== name) throw new MicroclusterError('NOT_AUTHORIZED', {});
    const { certificate } = parseValue(announcedCertificateSchema, body, 'certificate');
    this.rotation.trustTemporarily(name, certificate);
  }

  @CoreRoute('DELETE', '/core/internal/truststore/{name}', {
    audit: 'trust.remove',
    allowedBeforeInit: true,
    doc: { summary: 'Stop trusting a member' },
  })
  async remove({ params, context }: CoreRequest): Promise<void> {
    await this.propagation.remove(params['name'] ?? '', { fanOut: !context.isNotification });
  }
}
