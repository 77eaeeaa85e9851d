/** Replacing certificates: `PUT /core/1.0/cluster/certificates/{name}` (protocol.md, "Certificates"), and its first phase. */
import { Inject, Injectable } from '@nestjs/common';
import { z } from 'zod';
import { CertificateRotation } from '../cluster/certificates/certificate-rotation.js';
import { LocalCertificates } from '../cluster/certificates/local-certificates.js';
import { MicroclusterError } from '../errors/microcluster-error.js';
import { PRE_INIT_LISTENER } from '../http/access/listener-names.js';
import { CoreRoute, type CoreRequest } from '../http/core-routes/core-route.js';
import { parseValue } from '../protocol/parse-body.js';
import { keyPairSchema } from '../protocol/schemas.js';
import { type ParsedDaemonArgs, DAEMON_ARGS } from '../settings/parse-daemon-args.js';

/** The reasons of members that lack the new certificate, by name. */
const replacementSchema = z.object({ members: z.record(z.string(), z.string()).optional() });

@Injectable()
export class CertificatesEndpoints {
  constructor(
    @Inject(DAEMON_ARGS) private readonly args: ParsedDaemonArgs,
    private readonly rotation: CertificateRotation,
    private readonly local: LocalCertificates,
  ) {}

  /** The metadata is empty, or says of each member that lacks the new certificate why that is so. */
  @CoreRoute('PUT', '/core/1.0/cluster/certificates/{name}', {
    allowedBeforeInit: true,
    doc: {
      summary: 'Replace a certificate on all members; says which member lacks it and why',
      query: {
        generate: '`1` has this member make the next certificate of the cluster.',
        replaces:
          'In a notification: the fingerprint of the certificate to replace; another one stays.',
      },
      body: keyPairSchema,
      reply: replacementSchema,
    },
  })
  async replace({ params, query, body, context }: CoreRequest): Promise<unknown> {
    // Everybody is trusted on the pre-init listener, which is too much trust for this.
    if (context.listener === PRE_INIT_LISTENER && !this.args.allowPreInitCertificateChanges) {
      throw new MicroclusterError('NOT_AUTHORIZED', {});
    }
    const name = params['name'] ?? '';
    const pair =
      query.get('generate') === '1'
        ? await this.local.successor(name)
        : parseValue(keyPairSchema, body, 'KeyPair');
    const failures = await this.rotation.replace(name, pair, {
      fanOut: !context.isNotification,
      replaces: query.get('replaces') ?? undefined,
    });
    return Object.keys(failures).length === 0 ? undefined : { members: failures };
  }

  /** Another member is about to replace a certificate: it is checked, and accepted beside the present one. */
  @CoreRoute('PUT', '/core/internal/certificates/{name}', {
    allowedBeforeInit: true,
    doc: {
      summary: 'Check a certificate, and accept it beside the present one',
      body: keyPairSchema,
    },
  })
  async announce({ params, body }: CoreRequest): Promise<void> {
    const pair = parseValue(keyPairSchema, body, 'KeyPair');
    await this.local.announce(params['name'] ?? '', pair);
  }

  /** It is not going to be replaced after all. */
  @CoreRoute('DELETE', '/core/internal/certificates/{name}', {
    allowedBeforeInit: true,
    doc: { summary: 'Forget a certificate that was to be accepted' },
  })
  async withdraw({ params }: CoreRequest): Promise<void> {
    await this.local.withdraw(params['name'] ?? '');
  }
}
