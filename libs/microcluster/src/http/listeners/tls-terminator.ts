/** The TLS side of a listener: recognises database peers, shakes hands, swaps certificates. */
import { constants } from 'node:crypto';
import type { Server as HttpServer } from 'node:http';
import type { Socket } from 'node:net';
import {
  TLSSocket,
  createSecureContext,
  type SecureContext,
  type SecureContextOptions,
} from 'node:tls';
import { DQLITE_ALPN, readClientHello } from '@microcluster/dqlite/internal';
import { clearTimeout, setTimeout } from '@microcluster/dqlite/timers';
import { onTlsError } from '../../compat/node/tls-errors.js';
import { errorMessage } from '../../errors/causes.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import type { ListenerLimits } from './listener-limits.js';

/** A certificate (PEM, leaf first) and its key. */
export interface ListenerKeyPair {
  readonly certificate: string;
  readonly privateKey: string;
  /** Certificates offered to clients as acceptable issuers; nothing is verified by them. */
  readonly ca?: string | undefined;
}

/** What becomes of an accepted TCP connection. */
export interface TlsOutcome {
  /** Whether callers are asked for a certificate. Browsers would ask their user for it. */
  readonly asksForCertificate: boolean;
  /** The handshake is complete; requests follow. */
  onSecure(raw: Socket, secure: TLSSocket): void;
  /** The peer wants the database node; its TLS has not begun. `undefined` treats it like any other. */
  onDqlite: ((raw: Socket, head: Buffer) => void) | undefined;
}

/**
 * Terminates TLS. Where members call it is TLS 1.3, and a client certificate is asked for without verifying it
 * (protocol.md, "TLS"); where everybody is served, what Node allows by default.
 */
export class TlsTerminator {
  private context: SecureContext;

  /** @throws MicroclusterError `INVALID_KEY_PAIR` when the pair cannot be used */
  constructor(
    private readonly name: string,
    keyPair: ListenerKeyPair,
    private readonly http: HttpServer,
    private readonly limits: ListenerLimits,
    private readonly outcome: TlsOutcome,
  ) {
    this.context = this.contextFor(keyPair);
  }

  /**
   * Shows another certificate from the next handshake on; established connections keep theirs.
   *
   * @throws MicroclusterError `INVALID_KEY_PAIR`; the pair in use then stays
   */
  setKeyPair(keyPair: ListenerKeyPair): void {
    this.context = this.contextFor(keyPair);
  }

  /** Takes an accepted connection as far as its handshake; destroys it when that fails. */
  async accept(raw: Socket): Promise<void> {
    try {
      const { alpn, head } = await readClientHello(raw, {
        deadlineMs: this.limits.clientHelloTimeoutMs,
      });
      const { onDqlite } = this.outcome;
      if (onDqlite !== undefined && alpn.includes(DQLITE_ALPN)) {
        onDqlite(raw, head);
        return;
      }
      raw.unshift(head);
      this.shakeHands(raw);
    } catch {
      // A probe, a scanner or a slow client: nothing that an operator could act on.
      raw.destroy();
    }
  }

  private contextFor(keyPair: ListenerKeyPair): SecureContext {
    return secureContext(
      this.name,
      keyPair,
      this.outcome.asksForCertificate ? BETWEEN_MEMBERS : {},
    );
  }

  private shakeHands(raw: Socket): void {
    const secure = new TLSSocket(raw, {
      isServer: true,
      server: this.http,
      secureContext: this.context,
      requestCert: this.outcome.asksForCertificate,
      rejectUnauthorized: false,
      ALPNProtocols: ['http/1.1'],
    });
    const deadline = setTimeout(() => {
      raw.destroy();
    }, this.limits.handshakeTimeoutMs);
    const abort = () => {
      clearTimeout(deadline);
      raw.destroy();
    };
    raw.once('close', () => {
      clearTimeout(deadline);
    });
    onTlsError(secure, abort);
    secure.once('secure', () => {
      clearTimeout(deadline);
      this.outcome.onSecure(raw, secure);
    });
  }
}

/** No resumption: each connection shows its certificate anew. */
const BETWEEN_MEMBERS: SecureContextOptions = {
  minVersion: 'TLSv1.3',
  secureOptions: constants.SSL_OP_NO_TICKET,
  sessionIdContext: 'microcluster',
};

function secureContext(
  name: string,
  keyPair: ListenerKeyPair,
  options: SecureContextOptions,
): SecureContext {
  try {
    return createSecureContext({
      cert: keyPair.certificate,
      key: keyPair.privateKey,
      ...(keyPair.ca !== undefined && keyPair.ca !== '' && { ca: keyPair.ca }),
      ...options,
    });
  } catch (cause) {
    const reason = errorMessage(cause);
    throw new MicroclusterError('INVALID_KEY_PAIR', { name, reason }, { cause });
  }
}
