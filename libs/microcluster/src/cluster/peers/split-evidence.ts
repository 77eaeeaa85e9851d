/**
 * What a member tells any client, so that both sides of a split cluster can recognize each other. The two sides do not
 * trust each other's member certificates, and either may have rotated the cluster certificate.
 */
import { z } from 'zod';
import { minimumTlsVersion, tlsConnector, type MemberTarget } from '../../client/endpoint.js';
import { HttpConnection } from '../../client/http-connection.js';
import { readEnvelope } from '../../client/read-envelope.js';
import { Address } from '../../protocol/address.js';

/** Go members and earlier releases respond with 404. */
export const SPLIT_EVIDENCE_PATH = '/core/internal/split-evidence';
const MAX_REPLY_BYTES = 65_536;

/** Fingerprints of member certificates. They reveal no name or address. */
export const splitEvidenceSchema = z.object({
  /** Of the responding member. */
  member: z.string(),
  /** Of the members that a recovery has declared lost. */
  lost: z.array(z.string()),
});
export type SplitEvidence = z.output<typeof splitEvidenceSchema>;

/**
 * Presents no certificate and does not verify the server, so the result must never cause a change.
 *
 * @returns evidence that matches no member if the request fails
 */
export async function fetchSplitEvidence(
  target: Pick<MemberTarget, 'address' | 'via'>,
  signal: AbortSignal,
): Promise<SplitEvidence> {
  let connection: HttpConnection | undefined;
  try {
    const host = Address.parse(target.address).toHostHeader();
    const connect = tlsConnector(target, {
      minVersion: minimumTlsVersion(),
      rejectUnauthorized: false,
    });
    connection = await HttpConnection.to(
      { label: host, host, origin: `https://${host}`, connect: () => connect(signal) },
      { maxReplyBytes: MAX_REPLY_BYTES, staysOpen: false },
    );
    const path = SPLIT_EVIDENCE_PATH;
    const reply = await connection.request({ method: 'GET', path, headers: { host }, signal });
    const response = { status: reply.statusCode, statusText: '', text: await reply.body.text() };
    return splitEvidenceSchema.parse(readEnvelope(response, path));
  } catch {
    return { member: '', lost: [] };
  } finally {
    connection?.destroy();
  }
}
