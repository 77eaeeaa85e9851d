/** The TLS side of a listener. It detects database connections, performs handshakes and rotates certificates. */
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
import { recipientIn, WRONG_RECIPIENT_ALERT } from '@microcluster/dqlite/internal/dialing';
import { clearTimeout, setTimeout } from '@microcluster/dqlite/internal/timers';
import { onTlsError } from '../../compat/node/tls-errors.js';
import { errorMessage } from '../../errors/causes.js';
import { MicroclusterError } from '../../errors/microcluster-error.js';
import type { ListenerLimits } from './listener-limits.js';

/** A certificate (PEM, leaf first) and its key. */
export interface ListenerKeyPair {
  readonly certificate: string;
  readonly privateKey: string;
  /** CA certificates to advertise to clients as acceptable issuers. They are not used for verification. */
  readonly ca?: string | undefined;
}

/** Determines how accepted TCP connections are handled. */
export interface TlsHandlers {
  /** Whether to request a client certificate. A browser would prompt its user for one. */
  readonly requestsCertificate: boolean;
  /** Whether this listener serves the address that a client has dialed. Default: it serves any. */
  readonly isRecipient?: ((address: string) => boolean) | undefined;
  /** Called when the handshake is complete. */
  onSecure(raw: Socket, secure: TLSSocket): void;
  /**
   * Called before the handshake for a connection to the database node. If it is `undefined`, such a connection is
   * treated like any other.
   */
  onDqlite: ((raw: Socket, head: Buffer) => void) | undefined;
  /** Called for a connection that starts with an HTTP method. Default: its handshake fails. */
  readonly onPlainHttp?: ((raw: Socket) => void) | undefined;
}

/**
 * Terminates TLS. A cluster listener requires TLS 1.3, and requests a client certificate without verifying it
 * (protocol.md, "TLS"). A public server and the management server use Node's defaults.
 */
export class TlsTerminator {
  private context: SecureContext;

  /** @throws MicroclusterError `INVALID_KEY_PAIR` if the key pair is unusable */
  constructor(
    private readonly name: string,
    public keyPair: ListenerKeyPair,
    private readonly http: HttpServer,
    private readonly limits: ListenerLimits,
    private readonly handlers: TlsHandlers,
  ) {
    this.context = this.contextFor(keyPair);
  }

  /**
   * Presents a different certificate from the next handshake on. Established connections are not affected.
   *
   * @throws MicroclusterError `INVALID_KEY_PAIR`, in which case the current key pair stays in use
   */
  setKeyPair(keyPair: ListenerKeyPair): void {
    this.context = this.contextFor(keyPair);
    this.keyPair = keyPair;
  }

  /** Reads the ClientHello of an accepted connection and starts its handshake. Destroys the connection on failure. */
  async accept(raw: Socket): Promise<void> {
    try {
      const { alpn, head } = await readClientHello(raw, {
        deadlineMs: this.limits.clientHelloTimeoutMs,
      });
      const { onDqlite, onPlainHttp, isRecipient } = this.handlers;
      const recipient = recipientIn(alpn);
      if (recipient !== undefined && isRecipient?.(recipient) === false) {
        raw.end(WRONG_RECIPIENT_ALERT, () => raw.destroy());
        return;
      }
      if (onDqlite !== undefined && alpn.includes(DQLITE_ALPN)) {
        onDqlite(raw, head);
        return;
      }
      raw.unshift(head);
      if (onPlainHttp !== undefined && /[A-Z]/.test(head.toString('latin1', 0, 1)))
        onPlainHttp(raw);
      else this.startHandshake(raw);
    } catch {
      // Log nothing for a health probe, a scanner or a slow client, which need no action from an operator.
      raw.destroy();
    }
  }

  private contextFor(keyPair: ListenerKeyPair): SecureContext {
    return secureContext(
      this.name,
      keyPair,
      this.handlers.requestsCertificate ? CLUSTER_TLS_OPTIONS : {},
    );
  }

  private startHandshake(raw: Socket): void {
    const secure = new TLSSocket(raw, {
      isServer: true,
      server: this.http,
      secureContext: this.context,
      requestCert: this.handlers.requestsCertificate,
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
      this.handlers.onSecure(raw, secure);
    });
  }
}

/** Session resumption is disabled, so that every connection presents its certificate. */
const CLUSTER_TLS_OPTIONS: SecureContextOptions = {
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
