/** The certificates of the management server and the public servers (protocol.md, "Certificates"). */
import { Injectable } from '@nestjs/common';
import { z } from 'zod';
import { ServerCertificates } from '../../cluster/certificates/server-certificates.js';
import { CoreRoute, type CoreRequest } from '../../http/core-router/core-route.js';
import { parseForm } from '../../protocol/parse-body.js';
import {
  certificateUploadSchema,
  installedCertificateSchema,
  SERVER_CERTIFICATES_PATH,
  serverCertificateSchema,
  type InstalledCertificate,
  type ServerCertificate,
} from '../../protocol/server-certificates.js';

@Injectable()
export class ServerCertificatesEndpoints {
  constructor(private readonly certificates: ServerCertificates) {}

  @CoreRoute('GET', SERVER_CERTIFICATES_PATH, {
    scope: 'certificates',
    doc: {
      summary: 'List the certificates of the management server and the public servers',
      reply: z.array(serverCertificateSchema),
    },
  })
  list(): Promise<ServerCertificate[]> {
    return this.certificates.list();
  }

  @CoreRoute('PUT', SERVER_CERTIFICATES_PATH, {
    scope: 'certificates',
    audit: 'certificate.replace',
    doc: {
      summary: "Install a certificate for these servers on all members, from a CA's files",
      body: certificateUploadSchema,
      reply: installedCertificateSchema,
    },
  })
  async install({ body, actor, audit }: CoreRequest): Promise<InstalledCertificate> {
    const upload = parseForm(certificateUploadSchema, body, 'certificate upload');
    audit({ target: upload.servers.join() });
    const installed = await this.certificates.install(upload, actor);
    audit({ detail: `fingerprint ${installed.fingerprint}` });
    return installed;
  }
}
