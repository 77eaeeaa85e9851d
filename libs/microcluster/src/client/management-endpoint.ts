/** Connects to a management server, and verifies it before the API token is sent. */
import net from 'node:net';
import tls from 'node:tls';
import { connectToHost } from '@microcluster/dqlite/internal/dialing';
import { toError } from '../errors/causes.js';
import { isClientError, MicroclusterClientError } from '../errors/client-error.js';
import { explain } from '../errors/hints.js';
import { InvalidValueError } from '../errors/invalid-value-error.js';
import { PROBLEMS } from '../errors/problems.js';
import { parseFingerprint } from '../protocol/operator-input/fingerprint.js';
import { fingerprintOf } from '../state/certificates/inspect.js';
import { describeConnectFailure } from './connect-failure.js';
import type { Endpoint } from './endpoint.js';
import { established } from './established.js';
import { isLoopbackIp, parseManagementUrl, type ManagementUrl } from './management-url.js';
import { systemCas } from './system-cas.js';

/**
 * A member, through its management server. The server's certificate is always verified: by `fingerprint`, by `ca`, by
 * both if both are given, and otherwise by the system's CAs.
 */
export interface ManagementTarget {
  /** Such as `https://10.0.0.1:8444`. It can have a path prefix. `http://` works only for a loopback address. */
  readonly url: string;
  readonly apiToken: string;
  /** The SHA-256 fingerprint of the server's certificate. Pass several during a rotation, or for a load balancer. */
  readonly fingerprint?: string | readonly string[] | undefined;
  /** The certificates to trust instead of the system's CAs, as PEM. The server's certificate must name the host. */
  readonly ca?: string | undefined;
}

/** The TCP keep-alive delay in milliseconds. A restore or an import can be silent for longer than a NAT allows. */
const TCP_KEEPALIVE_MS = 15_000;

/** Whether the text can be sent as a bearer token. An application's own tokens need not have our format. */
export function isBearerToken(text: string): boolean {
  return /^[\w.~+/-]+=*$/.test(text);
}

/** Opens a connection to one IP of the server. */
type Dial = (ip: string, signal: AbortSignal) => Promise<net.Socket>;

/** @throws InvalidValueError if the URL, the token or a fingerprint is invalid */
export function managementEndpoint(target: ManagementTarget): Endpoint {
  const url = parseManagementUrl(target.url);
  const apiToken = target.apiToken.trim();
  if (!isBearerToken(apiToken))
    throw new InvalidValueError('The API token is empty, or has characters that no token has');
  const dial = url.hasTls ? tlsDial(url, target) : loopbackDial(url, target);
  return {
    label: labelOf(url),
    host: url.host,
    origin: url.origin,
    pathPrefix: url.pathPrefix,
    headers: { authorization: `Bearer ${apiToken}` },
    connect: (signal) =>
      connectToHost(url.hostName, signal, dial, (socket) => socket.destroy()).catch(
        (error: unknown) => {
          throw isClientError(error) || signal.aborted ? toError(error) : describe(url, error);
        },
      ),
  };
}

function tlsDial(url: ManagementUrl, { ca, fingerprint }: ManagementTarget): Dial {
  const pins = fingerprint === undefined ? undefined : [fingerprint].flat().map(parseFingerprint);
  const checksChain = pins === undefined || ca !== undefined;
  return async (ip, signal) => {
    const socket = tls.connect({
      host: ip,
      port: url.port,
      // Node verifies the certificate against this name, or against the IP if there is none.
      ...(net.isIP(url.hostName) === 0 && { servername: url.hostName }),
      // Always set, so that NODE_TLS_REJECT_UNAUTHORIZED has no effect.
      rejectUnauthorized: checksChain,
      ...(checksChain && { secureContext: contextOf(ca) }),
    });
    socket.setKeepAlive(true, TCP_KEEPALIVE_MS).setNoDelay(true);
    await established(socket, 'secureConnect', signal, (cause) => describe(url, cause));
    const certificate = socket.getPeerX509Certificate();
    const presented = certificate === undefined ? 'none' : fingerprintOf(certificate.raw);
    if (pins === undefined || pins.includes(presented)) return socket;
    socket.destroy();
    const details = explain(PROBLEMS.MANAGEMENT_CERTIFICATE_MISMATCH, { fingerprint: presented });
    throw MicroclusterClientError.local(
      'UNTRUSTED',
      `Cannot connect to ${labelOf(url)}: ${details}`,
    );
  };
}

/** Parsing the system's CAs takes tens of milliseconds, so all connections share the result. */
let systemContext: tls.SecureContext | undefined;

function contextOf(ca: string | undefined): tls.SecureContext {
  // A partial chain lets the caller trust an intermediate CA, or the server's own certificate.
  if (ca !== undefined) return tls.createSecureContext({ ca, allowPartialTrustChain: true });
  systemContext ??= tls.createSecureContext({ ca: systemCas() });
  return systemContext;
}

function loopbackDial(url: ManagementUrl, { ca, fingerprint }: ManagementTarget): Dial {
  if (ca !== undefined || fingerprint !== undefined) {
    throw new InvalidValueError(
      `${labelOf(url)} has no certificate to verify. Use https://, or pass neither a fingerprint nor a CA`,
    );
  }
  return async (ip, signal) => {
    if (!isLoopbackIp(ip)) throw new Error(`${url.hostName} resolves to ${ip}, not to loopback`);
    const socket = net.connect({ host: ip, port: url.port, noDelay: true });
    await established(socket, 'connect', signal, (cause) => describe(url, cause));
    return socket;
  };
}

function labelOf({ origin, pathPrefix }: ManagementUrl): string {
  return origin + pathPrefix;
}

function describe(url: ManagementUrl, cause: unknown): MicroclusterClientError {
  return describeConnectFailure(labelOf(url), cause, 'management');
}
