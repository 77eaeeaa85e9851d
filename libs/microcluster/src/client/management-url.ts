/** Parses the URL of a management server. */
import { BlockList, isIP } from 'node:net';
import { InvalidValueError } from '../errors/invalid-value-error.js';
import { quoted } from '../protocol/operator-input/typed-word.js';

export interface ManagementUrl {
  readonly hasTls: boolean;
  /** The host name or the IP, without brackets. */
  readonly hostName: string;
  readonly port: number;
  /** The value of the `Host` header. */
  readonly host: string;
  readonly origin: string;
  /** Empty, or a path without a trailing slash. */
  readonly pathPrefix: string;
}

const LOOPBACK = new BlockList();
LOOPBACK.addSubnet('127.0.0.0', 8, 'ipv4');
LOOPBACK.addAddress('::1', 'ipv6');

export function isLoopbackIp(ip: string): boolean {
  const version = isIP(ip);
  return version !== 0 && LOOPBACK.check(ip, version === 4 ? 'ipv4' : 'ipv6');
}

/**
 * The default scheme is `https`.
 *
 * @throws InvalidValueError if the URL is invalid, or if the API token would cross a network without TLS
 */
export function parseManagementUrl(text: string): ManagementUrl {
  // These parts can be secret, so the message does not quote the URL.
  if (/[?#]|^(?:\w+:\/\/)?[^/]*@/.test(text)) {
    throw new InvalidValueError(
      'The URL of a management server cannot have a user name, a query or a fragment. If it is a login link, remove everything from the "#" on',
    );
  }
  const typed = text.trim();
  // Add the scheme only to a bare address, so that a misspelled scheme or a path is not taken for a host name.
  const isBare = !/^(?:https?(?![\w.-])|\w+:\/\/|\/)/i.test(typed);
  const absolute = isBare ? `https://${typed}` : typed;
  const url = URL.canParse(absolute) ? new URL(absolute) : undefined;
  if (url === undefined || !/^https?:\/\/[^"'\s]+$/i.test(absolute)) {
    throw new InvalidValueError(`Invalid URL ${quoted(text)}: write it like https://10.0.0.1:8444`);
  }
  const hasTls = url.protocol === 'https:';
  const hostName = url.hostname.replace(/^\[(.*)]$/, '$1');
  if (!hasTls && hostName !== 'localhost' && !isLoopbackIp(hostName)) {
    throw new InvalidValueError(
      `The URL ${quoted(text)} would send the API token without encryption. Use https://; http:// works only for a loopback address`,
    );
  }
  return {
    hasTls,
    hostName,
    port: Number(url.port || (hasTls ? 443 : 80)),
    host: url.host,
    origin: url.origin,
    pathPrefix: url.pathname.replace(/(?<!\/)\/+$/, ''),
  };
}
