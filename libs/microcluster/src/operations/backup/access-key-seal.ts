/**
 * Encrypts the S3 access key before the cluster stores it, because SQL and dumps can read every table.
 * The sealing key is a file that the members copy from each other.
 */
import { createCipheriv, createDecipheriv, randomBytes } from 'node:crypto';
import { z } from 'zod';
import { SerialQueue } from '../../async/serial-queue.js';
import type { Peers } from '../../cluster/peers/peers.js';
import { InvalidValueError } from '../../errors/invalid-value-error.js';
import type { S3Credentials } from '../../settings/s3-options.js';
import { STATE_LAYOUT } from '../../state/layout.js';
import { StateFile, textFormat } from '../../state/state-file.js';

/** Only other members can request the sealing key. */
export const SEALING_KEY_PATH = '/core/internal/backups/sealing-key';
const keySchema = z.string().regex(/^[0-9a-f]{64}$/);
export const sealingKeyReplySchema = z.object({ key: keySchema.nullable() });

const CIPHER = 'aes-256-gcm';
const BYTES = { key: 32, nonce: 12, tag: 16 };
const REQUEST_TIMEOUT_MS = 5_000;

const keyFile = new StateFile({
  entry: STATE_LAYOUT.backupSeal,
  format: textFormat(keySchema),
  onCorrupt: { action: 'ignore' },
});

export interface AccessKeySealDeps {
  readonly state: { readonly path: string };
  readonly peers: Pick<Peers, 'others' | 'with'>;
}

export class AccessKeySeal {
  /** Keeps a copied key from replacing the one that has just sealed an access key. */
  private readonly queue = new SerialQueue();

  constructor(private readonly deps: AccessKeySealDeps) {}

  ownKey(): Promise<string | undefined> {
    return keyFile.read(this.deps.state.path);
  }

  /** Encrypts `credentials`, and passes the result to `store`. */
  seal<T>(credentials: S3Credentials, store: (sealed: string) => Promise<T>): Promise<T> {
    return this.queue.run(async () => {
      const known = await this.ownKey();
      const key = known ?? randomBytes(BYTES.key).toString('hex');
      if (known === undefined) await keyFile.write(this.deps.state.path, key);
      const nonce = randomBytes(BYTES.nonce);
      const cipher = createCipheriv(CIPHER, Buffer.from(key, 'hex'), nonce);
      const text = [cipher.update(JSON.stringify(credentials)), cipher.final()];
      return store(Buffer.concat([nonce, cipher.getAuthTag(), ...text]).toString('base64'));
    });
  }

  /**
   * Decrypts an access key. If this member's sealing key does not fit, it asks the others for theirs.
   *
   * @param isCurrent whether the cluster still stores `sealed`
   * @param from the name of the only member to ask
   * @throws InvalidValueError if no responding member has the key
   */
  async unseal(
    sealed: string,
    isCurrent: () => Promise<boolean>,
    from?: string,
  ): Promise<S3Credentials> {
    const own = decrypt(sealed, await this.ownKey());
    if (own !== undefined) return own;
    const { peers, state } = this.deps;
    for (const { address } of peers.others().filter(({ name }) => name === (from ?? name))) {
      const reply = await peers
        .with(address, (it) =>
          it.request('GET', SEALING_KEY_PATH, { timeoutMs: REQUEST_TIMEOUT_MS }),
        )
        .catch(() => undefined);
      const key = sealingKeyReplySchema.safeParse(reply).data?.key ?? undefined;
      const credentials = decrypt(sealed, key);
      if (key === undefined || credentials === undefined) continue;
      await this.queue.run(async () => {
        if (await isCurrent()) await keyFile.write(state.path, key);
      });
      return credentials;
    }
    throw new InvalidValueError(
      'No responding member can decrypt the stored S3 access key; start the other members, or enter the access key again',
    );
  }
}

function decrypt(sealed: string, key: string | undefined): S3Credentials | undefined {
  if (key === undefined) return undefined;
  const bytes = Buffer.from(sealed, 'base64');
  const textAt = BYTES.nonce + BYTES.tag;
  try {
    const decipher = createDecipheriv(
      CIPHER,
      Buffer.from(key, 'hex'),
      bytes.subarray(0, BYTES.nonce),
    );
    decipher.setAuthTag(bytes.subarray(BYTES.nonce, textAt));
    const text = Buffer.concat([decipher.update(bytes.subarray(textAt)), decipher.final()]);
    return JSON.parse(text.toString()) as S3Credentials;
  } catch {
    return undefined;
  }
}
