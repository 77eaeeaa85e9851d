/** Claims that a member signs with its own key: `<prefix><base64url of JSON>.<base64url of the signature>`. */
import { createPrivateKey, createPublicKey, sign, verify, type KeyObject } from 'node:crypto';
import type { z } from 'zod';

/** Claims whose signature has not been checked yet. */
export interface Unverified<Claims> {
  readonly claims: Claims;
  /** @param certificate in PEM format */
  isSignedBy(certificate: string): boolean;
}

/** One kind of signed claims. The certificate decides the algorithm, and the text has no influence on it. */
export class SignedFormat<Claims> {
  /** @param context is signed too, so that no signature is valid for another kind of claims or in a TLS handshake */
  constructor(
    private readonly prefix: string,
    private readonly context: string,
    private readonly schema: z.ZodType<Claims>,
  ) {}

  sign(claims: Claims, privateKey: string): string {
    const payload = Buffer.from(JSON.stringify(claims)).toString('base64url');
    const key = createPrivateKey(privateKey);
    const signature = sign(digestFor(key), this.message(payload), key);
    return `${this.prefix}${payload}.${signature.toString('base64url')}`;
  }

  /** @returns `undefined` if the text is malformed */
  read(text: string): Unverified<Claims> | undefined {
    const [, payload, encoded] = /^([\w-]+)\.([\w-]+)$/.exec(text.slice(this.prefix.length)) ?? [];
    if (!text.startsWith(this.prefix) || payload === undefined || encoded === undefined) {
      return undefined;
    }
    const claims = this.schema.safeParse(jsonOf(payload)).data;
    if (claims === undefined) return undefined;
    return {
      claims,
      isSignedBy: (certificate) => {
        const key = createPublicKey(certificate);
        const signature = Buffer.from(encoded, 'base64url');
        return verify(digestFor(key), this.message(payload), key, signature);
      },
    };
  }

  private message(payload: string): Buffer {
    return Buffer.from(`${this.context}\0${payload}`);
  }
}

/** EdDSA has a fixed hash function. */
function digestFor({ asymmetricKeyType: type }: KeyObject): string | null {
  return type === 'ed25519' || type === 'ed448' ? null : 'sha384';
}

function jsonOf(payload: string): unknown {
  try {
    return JSON.parse(Buffer.from(payload, 'base64url').toString());
  } catch {
    return undefined;
  }
}
