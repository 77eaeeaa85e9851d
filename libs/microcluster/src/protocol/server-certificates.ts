/** The wire formats of the certificates that browsers see (protocol.md, "Certificates"). */
import { z } from 'zod';
import { onlyFields } from './credentials.js';

export const SERVER_CERTIFICATES_PATH = '/core/1.0/server-certificates';

/** 64 KiB in base64. */
const MAX_CONTENT_LENGTH = 87_384;

/** The certificate that one server of this member presents. */
export const serverCertificateSchema = z.object({
  /** `management`, or the name of a public server. */
  server: z.string(),
  /** The DNS names and IP addresses for which it is valid. */
  names: z.array(z.string()),
  /** `null` if the certificate is self-signed. */
  issuer: z.string().nullable(),
  expires_at: z.iso.datetime(),
  fingerprint: z.string(),
});
export type ServerCertificate = z.output<typeof serverCertificateSchema>;

/** Body of `PUT /core/1.0/server-certificates`. */
export const certificateUploadSchema = onlyFields({
  servers: z.array(z.string()).min(1, 'must name at least one server').max(100),
  /** Together, they have the certificate, its key and its CA's certificates, in any order. */
  files: z
    .array(
      z.object({
        name: z.string().max(255),
        content: z
          .string()
          .max(MAX_CONTENT_LENGTH, { error: 'must have at most 64 KiB', abort: true })
          .pipe(z.base64('must be base64')),
      }),
    )
    .min(1, 'must have the certificate and its key')
    .max(10, 'must have at most 10 entries'),
  /** For a PKCS#12 file or an encrypted key. */
  password: z.string().max(1_000).optional(),
});
export type CertificateUpload = z.output<typeof certificateUploadSchema>;

export const installedCertificateSchema = serverCertificateSchema.omit({ server: true }).extend({
  /** The members that get the certificate when they are online again. */
  late_members: z.array(z.string()),
  /** Why some browsers may reject the certificate. */
  warnings: z.array(z.string()).optional(),
});
export type InstalledCertificate = z.output<typeof installedCertificateSchema>;
