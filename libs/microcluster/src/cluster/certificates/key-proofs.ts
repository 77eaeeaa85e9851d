/** Proves that the server of a connection holds a member's own key (protocol.md, "Key proof"). */
import { randomBytes } from 'node:crypto';
import type { Duplex } from 'node:stream';
import { TLSSocket } from 'node:tls';
import { z } from 'zod';
import type { RequestOptions } from '../../client/exchange.js';
import type { MicroclusterClient } from '../../client/microcluster-client.js';
import { isGoPeer } from '../../client/peer-kind.js';
import { badRequest } from '../../errors/microcluster-error.js';
import { channelBindingOf } from '../../protocol/formation.js';
import { fingerprintOf } from '../../state/certificates/inspect.js';
import { SignedFormat } from '../../state/certificates/signed-claims.js';
import type { MemberIdentity } from '../../state/member-identity.js';
import type { StateDirectory } from '../../state/state-directory.js';
import type { TrustStore } from '../../state/trust/trust-store.js';
import { pendingIdentityFile } from './pending-identity.js';

export const KEY_PROOF_PATH = '/core/internal/key-proof';
/** The hook type of a proof by callback. */
export const KEY_PROOF_HOOK = 'key-proof';

export const keyProofsSchema = z.array(z.string()).max(2);
export const callbackSchema = z.object({ nonce: z.string() });

const FORMAT = new SignedFormat(
  '',
  'microcluster key proof v1',
  z.object({ fingerprint: z.string(), binding: z.string() }),
);

export interface KeyProofsDeps {
  readonly state: Pick<StateDirectory, 'path'>;
  readonly identity: Pick<MemberIdentity, 'name' | 'server'>;
  readonly trust: Pick<TrustStore, 'byFingerprint'>;
}

export class KeyProofs {
  /** For each outstanding nonce, the members that have sent it back. */
  private readonly callbacks = new Map<string, Set<string>>();

  constructor(private readonly deps: KeyProofsDeps) {}

  /** This member's proofs for `socket`. After an interrupted rotation, the caller may trust either of two keys. */
  async sign(socket: Duplex): Promise<string[]> {
    const { state, identity } = this.deps;
    const binding = bindingOf(socket);
    return [identity.server, await pendingIdentityFile.read(state.path)]
      .filter((pair) => pair !== undefined)
      .map(({ certificate, privateKey }) =>
        FORMAT.sign({ fingerprint: fingerprintOf(certificate), binding }, privateKey),
      );
  }

  /** Records that the authenticated member `name` has sent `nonce`. */
  recordCallback(nonce: string, name: string): void {
    this.callbacks.get(nonce)?.add(name);
  }

  /**
   * Whether the server of `socket` is the member `name`.
   *
   * @param client sends its requests over `socket` only
   * @throws MicroclusterClientError if a request fails
   */
  async verify(
    name: string,
    socket: Duplex,
    client: MicroclusterClient,
    options: RequestOptions,
  ): Promise<boolean> {
    const binding = bindingOf(socket);
    let response: unknown;
    try {
      response = await client.request('GET', KEY_PROOF_PATH, options);
    } catch (error) {
      if (!isGoPeer(error)) throw error;
      return this.verifyByCallback(name, client, options);
    }
    const proofs = keyProofsSchema.safeParse(response).data ?? [];
    return provesMember(this.deps.trust, name, binding, proofs);
  }

  /**
   * Go members cannot sign, but they forward a hook with their own key. Another server cannot
   * relay the nonce to the real member, which forwards only the requests of members.
   */
  private async verifyByCallback(
    name: string,
    client: MicroclusterClient,
    options: RequestOptions,
  ): Promise<boolean> {
    const nonce = randomBytes(32).toString('hex');
    const senders = new Set<string>();
    this.callbacks.set(nonce, senders);
    try {
      await client.request('POST', `/core/internal/hooks/${KEY_PROOF_HOOK}`, {
        ...options,
        target: this.deps.identity.name,
        body: { nonce },
      });
      return senders.has(name);
    } finally {
      this.callbacks.delete(nonce);
    }
  }
}

/** Whether the member `name` has signed one of `proofs` for the connection that has `binding`. */
export function provesMember(
  trust: KeyProofsDeps['trust'],
  name: string,
  binding: string,
  proofs: readonly string[],
): boolean {
  return proofs.some((text) => {
    const proof = FORMAT.read(text);
    if (proof?.claims.binding !== binding) return false;
    const signer = trust.byFingerprint(proof.claims.fingerprint);
    return signer?.name === name && proof.isSignedBy(signer.certificate);
  });
}

export function bindingOf(socket: Duplex): string {
  if (socket instanceof TLSSocket && !socket.destroyed)
    return channelBindingOf(socket).toString('hex');
  throw badRequest('A key proof needs an open TLS connection');
}
