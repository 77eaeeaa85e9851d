/** The endpoints of formation, and the encryption of its messages (protocol.md, "Formation"). */
import {
  createCipheriv,
  createDecipheriv,
  hkdfSync,
  randomBytes,
  type KeyObject,
} from 'node:crypto';
import type { TLSSocket } from 'node:tls';
import { z } from 'zod';

export const FORMATION_PATH = '/core/internal/formation';
/** The maximum size of a request or response, in bytes. It fits the longest list of founders, sealed twice. */
export const MAX_FORMATION_BYTES = 64 * 1024;
/** The old and the new secret, during a rotation. */
export const MAX_SECRETS = 2;

/** A request has the hello once for each of the sender's secrets. A response has the answer once. */
export const sealedSchema = z.object({ sealed: z.array(z.string()).min(1).max(MAX_SECRETS) });

/** Response of `GET /core/control/formation/admissions`. */
export interface AdmissionsReply {
  /** The removed members that need an admission to join with the shared secret. */
  readonly removed: readonly string[];
}

/** Each direction has its own key, so that a hello cannot be sent back as an answer. */
export type Direction = 'hello' | 'answer';

const CIPHER = 'aes-256-gcm';
const KEY_BYTES = 32;
const IV_BYTES = 12;
const TAG_BYTES = 16;

/** The `tls-exporter` channel binding of RFC 9266. Only the two ends of one TLS 1.3 connection have the same value. */
export function channelBindingOf(socket: TLSSocket): Buffer {
  return socket.exportKeyingMaterial(32, 'EXPORTER-Channel-Binding', Buffer.alloc(0));
}

/** Encrypts and authenticates one direction of one TLS connection with a shared secret. */
export class Seal {
  private readonly key: Buffer;

  constructor(secret: KeyObject, channelBinding: Buffer, direction: Direction) {
    const info = `microcluster formation 1 ${direction}`;
    this.key = Buffer.from(hkdfSync('sha256', secret, channelBinding, info, KEY_BYTES));
  }

  /** Returns the base64 of the IV, the tag and the encrypted JSON. */
  close(message: object): string {
    const iv = randomBytes(IV_BYTES);
    const cipher = createCipheriv(CIPHER, this.key, iv);
    const encrypted = Buffer.concat([cipher.update(JSON.stringify(message)), cipher.final()]);
    return Buffer.concat([iv, cipher.getAuthTag(), encrypted]).toString('base64');
  }

  /** Returns the message, or `undefined` if it was altered, or sealed with another secret, connection or direction. */
  open(sealed: string): unknown {
    const bytes = Buffer.from(sealed, 'base64');
    try {
      const decipher = createDecipheriv(CIPHER, this.key, bytes.subarray(0, IV_BYTES), {
        authTagLength: TAG_BYTES,
      });
      decipher.setAuthTag(bytes.subarray(IV_BYTES, IV_BYTES + TAG_BYTES));
      const start = decipher.update(bytes.subarray(IV_BYTES + TAG_BYTES));
      return JSON.parse(Buffer.concat([start, decipher.final()]).toString());
    } catch {
      return undefined;
    }
  }
}
