/** Lists and replaces the certificates that browsers see: those of the management server and the public servers. */
import { X509Certificate } from 'node:crypto';
import { currentDate } from '@microcluster/dqlite/internal/timers';
import { systemCas } from '../../client/system-cas.js';
import { failedWith } from '../../errors/failed-with.js';
import { inField } from '../../errors/field-error.js';
import { badRequest } from '../../errors/microcluster-error.js';
import type { Actor } from '../../http/access/actor.js';
import type { DeclaredServers } from '../../http/servers/declared-servers.js';
import { MANAGEMENT_CERTIFICATE } from '../../http/servers/management-certificate.js';
import type { ManagementServer } from '../../http/servers/management-server.js';
import { quoted } from '../../protocol/operator-input/typed-word.js';
import type {
  CertificateUpload,
  InstalledCertificate,
  ServerCertificate,
} from '../../protocol/server-certificates.js';
import { formatTime } from '../../protocol/time.js';
import { browserProblems, commonNameIn, textOf } from '../../state/certificates/browser-support.js';
import type { KeyPair } from '../../state/certificates/generate.js';
import {
  dnsNamesOf,
  expiryOf,
  fingerprintOf,
  ipAddressesOf,
} from '../../state/certificates/inspect.js';
import { loadKeyPair } from '../../state/certificates/key-pair-files.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import type { StateDirectory } from '../../state/state-directory.js';
import type { CertificateRotation } from './certificate-rotation.js';
import { wireOf } from './check-key-pair.js';

export interface ServerCertificatesDeps {
  readonly declared: Pick<DeclaredServers, 'additional'>;
  readonly management: Pick<ManagementServer, 'certificate'>;
  readonly state: Pick<StateDirectory, 'certificatesPath'>;
  readonly identity: Pick<MemberIdentity, 'cluster'>;
  readonly rotation: Pick<CertificateRotation, 'replace'>;
}

export class ServerCertificates {
  constructor(private readonly deps: ServerCertificatesDeps) {}

  /** Leaves out the servers without TLS. */
  async list(): Promise<ServerCertificate[]> {
    const { management, state, identity } = this.deps;
    const own = management.certificate;
    const listed = own === undefined ? [] : [{ server: MANAGEMENT_CERTIFICATE, ...describe(own) }];
    for (const server of this.publicServers) {
      // A new certificate repairs damaged files, so they must not fail the list.
      const pair = await loadKeyPair(state.certificatesPath, server).catch(() => undefined);
      listed.push({ server, ...describe((pair ?? identity.cluster).certificate) });
    }
    return listed;
  }

  /**
   * Rotates the servers' certificates on all members. The checks of a key pair are the same for all these servers, so
   * an invalid one changes nothing.
   *
   * @throws MicroclusterError `BAD_REQUEST`, or the errors of {@link CertificateRotation.replace}
   */
  async install(
    { servers, files, password }: CertificateUpload,
    actor: Pick<Actor, 'kind'>,
  ): Promise<InstalledCertificate> {
    const known = [...this.publicServers, MANAGEMENT_CERTIFICATE];
    const unknown = servers.find((server) => !known.includes(server));
    if (unknown !== undefined) {
      throw badRequest(`${quoted(unknown)} is not a server with TLS; use ${known.join(' or ')}`);
    }
    const decoded = files.map(({ name, content }) => ({
      name,
      bytes: Buffer.from(content, 'base64'),
    }));
    // It imports all of node-forge, which an idle member does not need.
    const { keyPairIn } = await import('../../state/certificates/uploaded-files.js');
    const pair = keyPairIn(decoded, password);
    const described = describe(pair.certificate);
    if (expiryOf(pair.certificate) < currentDate()) {
      const name = commonNameIn(new X509Certificate(pair.certificate).subject);
      const reason = `The certificate "${name}" expired at ${described.expires_at}; get a new one from your CA`;
      throw inField('certificate', badRequest(reason));
    }
    const problems = browserProblems(pair, systemCas);
    const unusable = problems.find(({ kind }) => kind === 'unusable');
    // A script's public server may have other clients than browsers.
    const isScript = actor.kind === 'api-token' || actor.kind === 'local';
    if (unusable !== undefined && (!isScript || servers.includes(MANAGEMENT_CERTIFICATE)))
      throw inField('certificate', badRequest(textOf(unusable)));
    const done: string[] = [];
    const late = new Set<string>();
    for (const server of known.filter((it) => servers.includes(it))) {
      const rotation = this.deps.rotation.replace(server, wireOf(pair), { fanOut: true });
      const report = await rotation.catch((error: unknown) => {
        const context = `The certificate is installed for ${done.join(', ')}, but not for ${server}`;
        throw done.length === 0 ? error : failedWith(context)(error);
      });
      done.push(server);
      for (const member of Object.keys(report)) late.add(member);
    }
    return {
      ...described,
      late_members: [...late],
      ...(problems.length > 0 && { warnings: problems.map(textOf) }),
    };
  }

  /** Why browsers may reject the key pair on the server `name`. Empty for a server that is not meant for them. */
  warningsAbout(name: string, pair: Omit<KeyPair, 'privateKey'>): string[] {
    const isForBrowsers = name === MANAGEMENT_CERTIFICATE || this.publicServers.includes(name);
    return isForBrowsers ? browserProblems(pair, systemCas).map(textOf) : [];
  }

  private get publicServers(): string[] {
    return this.deps.declared.additional.flatMap((it) => (it.isPublic && it.isTls ? it.name : []));
  }
}

function describe(pem: string): Omit<ServerCertificate, 'server'> {
  const { issuer = '', subject = '' } = new X509Certificate(pem);
  return {
    names: [...new Set([...dnsNamesOf(pem), ...ipAddressesOf(pem)])],
    issuer: issuer === subject ? null : commonNameIn(issuer),
    expires_at: formatTime(expiryOf(pem)),
    fingerprint: fingerprintOf(pem),
  };
}
