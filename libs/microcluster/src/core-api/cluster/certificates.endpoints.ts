/**
 * Certificate rotation: `PUT /core/1.0/cluster/certificates/{name}` (protocol.md, "Certificates") and its first phase.
 */
import { Inject, Injectable } from '@nestjs/common';
import {
  CertificateRotation,
  type RotationReport,
} from '../../cluster/certificates/certificate-rotation.js';
import {
  KEY_PROOF_PATH,
  KeyProofs,
  keyProofsSchema,
} from '../../cluster/certificates/key-proofs.js';
import { LocalCertificates } from '../../cluster/certificates/local-certificates.js';
import { ServerCertificates } from '../../cluster/certificates/server-certificates.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import {
  CLUSTER_LISTENERS,
  CORE_LISTENER,
  PRE_INIT_LISTENER,
} from '../../http/access/listener-names.js';
import { CoreRoute, type CoreRequest } from '../../http/core-router/core-route.js';
import { parseValue } from '../../protocol/parse-body.js';
import { keyPairSchema, rotationReplySchema } from '../../protocol/schemas.js';
import { type ParsedDaemonArgs, DAEMON_ARGS } from '../../settings/parse-daemon-args.js';

@Injectable()
export class CertificatesEndpoints {
  constructor(
    @Inject(DAEMON_ARGS) private readonly args: ParsedDaemonArgs,
    private readonly rotation: CertificateRotation,
    private readonly local: LocalCertificates,
    private readonly proofs: KeyProofs,
    private readonly servers: ServerCertificates,
  ) {}

  @CoreRoute('GET', KEY_PROOF_PATH, {
    listeners: [CORE_LISTENER],
    allowedBeforeInit: true,
    doc: { summary: "Prove this member's key for the current connection", reply: keyProofsSchema },
  })
  prove({ socket }: CoreRequest): Promise<string[]> {
    return this.proofs.sign(socket);
  }

  /** The metadata is empty, or gives the reason for each member that did not get the new certificate. */
  @CoreRoute('PUT', '/core/1.0/cluster/certificates/{name}', {
    scope: 'certificates',
    audit: 'certificate.replace',
    listeners: CLUSTER_LISTENERS,
    allowedBeforeInit: true,
    doc: {
      summary: 'Rotate a certificate on all members, and report the members that did not get it',
      query: {
        generate: '`1` makes this member generate the new cluster certificate.',
        replaces:
          'In a notification: the fingerprint of the certificate to replace. A member with a different ' +
          'certificate keeps it.',
      },
      body: keyPairSchema,
      reply: rotationReplySchema,
    },
  })
  async replace({ params, query, body, context }: CoreRequest) {
    this.requireChangesAllowed(context);
    const name = params['name'] ?? '';
    const pair =
      query.get('generate') === '1'
        ? await this.local.successor(name)
        : parseValue(keyPairSchema, body, 'KeyPair');
    const failures = await this.rotation.replace(name, pair, {
      fanOut: !context.isNotification,
      replaces: query.get('replaces') ?? undefined,
    });
    const warnings = context.isNotification
      ? []
      : this.servers.warningsAbout(name, { certificate: pair.cert, ca: pair.ca });
    return { ...lateMembers(failures), ...(warnings.length > 0 && { warnings }) };
  }

  @CoreRoute('DELETE', '/core/1.0/cluster/certificates/{name}', {
    scope: 'certificates',
    audit: 'certificate.reset',
    listeners: CLUSTER_LISTENERS,
    allowedBeforeInit: true,
    doc: {
      summary: 'Return a server to its self-signed certificate on all members',
      reply: rotationReplySchema,
    },
  })
  async reset({ params, context }: CoreRequest): Promise<{ members?: RotationReport }> {
    this.requireChangesAllowed(context);
    const scope = { fanOut: !context.isNotification };
    return lateMembers(await this.rotation.reset(params['name'] ?? '', scope));
  }

  /**
   * Another member is about to rotate a certificate. This member validates it, and accepts it alongside the current
   * one.
   */
  @CoreRoute('PUT', '/core/internal/certificates/{name}', {
    allowedBeforeInit: true,
    doc: {
      summary: 'Validate a certificate, and accept it alongside the current one',
      body: keyPairSchema,
    },
  })
  async announce({ params, body }: CoreRequest): Promise<void> {
    const pair = parseValue(keyPairSchema, body, 'KeyPair');
    await this.local.announce(params['name'] ?? '', pair);
  }

  /** The announced rotation was canceled. */
  @CoreRoute('DELETE', '/core/internal/certificates/{name}', {
    allowedBeforeInit: true,
    doc: { summary: 'Stop accepting an announced certificate' },
  })
  async withdraw({ params }: CoreRequest): Promise<void> {
    await this.local.withdraw(params['name'] ?? '');
  }

  /** Requires the option, because the pre-init listener trusts every client. */
  private requireChangesAllowed({ listener }: CoreRequest['context']): void {
    if (listener === PRE_INIT_LISTENER && !this.args.allowPreInitCertificateChanges) {
      throw new MicroclusterError('NOT_AUTHORIZED', {});
    }
  }
}

function lateMembers(members: RotationReport): { members?: RotationReport } {
  return Object.keys(members).length === 0 ? {} : { members };
}
