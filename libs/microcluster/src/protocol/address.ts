/** An address is an IP or a host name, and a port, with one canonical string form (protocol.md, "Data types"). */
import { isIPv4, isIPv6 } from 'node:net';
import { InvalidValueError } from '../errors/invalid-value-error.js';
import { quoted, wordFault } from './operator-input/typed-word.js';

/** The port of a listener whose address has none (protocol.md, "Listeners"). */
export const DEFAULT_PORT = 8443;

/** Whether a listen address is the absolute path of a Unix socket rather than an {@link Address}. */
export function isSocketPath(text: string): boolean {
  return text.startsWith('/');
}

const BRACKETED = /^\[([^[\]]*)\](?::(\d{1,10}))?$/;
const PLAIN = /^([^:[\]]*)(?::(\d{1,10}))?$/;
const URL_SCHEME = /^[a-z]+:\/\//i;
const ZONE = /^[^\s/\\%[\]"'<>\p{Cc}]{1,64}$/u;
/** RFC 1123, plus `_`, which container networks use. */
const LABEL = /^(?!-)[a-z\d_-]{1,63}(?<!-)$/i;
/** A resolver reads a name that ends in a number, such as `10.1` or `0x7f`, as an IP. */
const NUMBER = /^(?:\d+|0x[\da-f]*)$/i;
const MAX_HOST_NAME_LENGTH = 253;

export interface ParseOptions {
  /** Used if the text has no port. Without it, a missing port is an error. */
  readonly defaultPort?: number;
  /** Rejects host names, as a listener must. Default `false`. */
  readonly literal?: boolean;
}

/**
 * An `ip:port` or `host:port` value. Two addresses are equal if and only if {@link Address.toString} returns the same
 * string, so a host name never equals the IP that it resolves to. For example, `[FE80:0::1%eth0]:8443` parses to
 * `[fe80::1%eth0]:8443`, and `N1.example.com:8443` to `n1.example.com:8443`.
 */
export class Address {
  private constructor(
    /** The canonical IP without brackets and zone, or the host name in lower case. */
    readonly hostname: string,
    /** 0 to 65535. */
    readonly port: number,
    /** IPv6 zone without `%`; the empty string when there is none. */
    readonly zone: string,
  ) {}

  /**
   * Parses `ip:port` or `host:port`.
   *
   * @throws InvalidValueError if the text is not a valid address
   */
  static parse(text: string, options: ParseOptions = {}): Address {
    const read = Address.read(text, options);
    if (read instanceof Address) return read;
    const form =
      options.literal === true
        ? 'ip:port, such as 10.0.0.1:8443 or [::1]:8443'
        : 'ip:port or host:port, such as 10.0.0.1:8443, [::1]:8443 or n1.example.com:8443';
    throw new InvalidValueError(`Invalid address ${quoted(text)}: ${read}; write ${form}.`);
  }

  /** Returns the address, or the reason why it is invalid. Throwing an exception would cost more than the parsing. */
  private static read(text: string, options: ParseOptions): Address | string {
    const fault = wordFault(text);
    if (fault !== undefined) return `it ${fault}`;
    if (URL_SCHEME.test(text)) return 'it is a URL';
    const bracketed = BRACKETED.exec(text);
    const match = bracketed ?? PLAIN.exec(text) ?? bareIpv6(text);
    if (match === null) return 'it is not a host and a port';
    const [, host = '', portText] = match;
    const port = portText === undefined ? options.defaultPort : Number(portText);
    if (port === undefined) return 'the port is missing';
    if (port > 65_535) return 'the port exceeds 65535';
    if (isIPv4(host)) {
      if (bracketed !== null) return 'only IPv6 addresses go in brackets';
      return new Address(host, port, '');
    }
    if (match !== bracketed && !host.includes(':') && options.literal !== true) {
      return isHostName(host)
        ? new Address(host.toLowerCase(), port, '')
        : 'the host is neither an IP address nor a host name';
    }
    const percent = host.indexOf('%');
    const ip = percent === -1 ? host : host.slice(0, percent);
    const zone = percent === -1 ? '' : host.slice(percent + 1);
    if (percent !== -1 && !ZONE.test(zone)) return 'the IPv6 zone is malformed';
    if (!isIPv6(ip)) return 'the host must be a literal IP address';
    return new Address(canonicalIpv6(ip), port, zone);
  }

  /** Like {@link Address.parse}, but returns `undefined` for an invalid address. */
  static tryParse(text: string, options: ParseOptions = {}): Address | undefined {
    const read = Address.read(text, options);
    return read instanceof Address ? read : undefined;
  }

  /** The host name, or the IP with its zone and without brackets, as `net.connect` and `listen` expect it. */
  get host(): string {
    return this.zone === '' ? this.hostname : `${this.hostname}%${this.zone}`;
  }

  /** Whether the host is a name, which must be resolved. */
  get isHostName(): boolean {
    return !this.isIpv6 && !isIPv4(this.hostname);
  }

  /** Whether the host is an IPv6 address. */
  get isIpv6(): boolean {
    return this.hostname.includes(':');
  }

  /** Whether this is a wildcard address, which a server can listen on but a client cannot connect to. */
  get isWildcard(): boolean {
    return ['0.0.0.0', '::', '::ffff:0.0.0.0'].includes(this.hostname);
  }

  /** The canonical string form. */
  toString(): string {
    return this.isIpv6 ? `[${this.host}]:${this.port}` : `${this.hostname}:${this.port}`;
  }

  /** The value for a `Host` header: the canonical form without the zone (protocol.md, "Trust"). */
  toHostHeader(): string {
    return this.isIpv6 ? `[${this.hostname}]:${this.port}` : this.toString();
  }

  /** Whether a socket bound to this address accepts connections to `other`. */
  covers(other: Address): boolean {
    if (this.port !== other.port) return false;
    const coversFamily = this.hostname === '::' || (this.hostname === '0.0.0.0' && !other.isIpv6);
    return coversFamily || this.hostname === other.hostname;
  }

  toJSON(): string {
    return this.toString();
  }

  equals(other: Address): boolean {
    return this.toString() === other.toString();
  }
}

/**
 * Returns the canonical form of an address. The empty string means "no address" and is returned unchanged.
 *
 * @throws InvalidValueError if the text is neither empty nor a valid address
 */
export function canonicalAddress(text: string): string {
  return text === '' ? '' : Address.parse(text).toString();
}

/** Whether two strings are the same address. An invalid address equals only itself. */
export function sameAddress(a: string, b: string): boolean {
  return (
    a === b || (Address.tryParse(a)?.toString() ?? a) === (Address.tryParse(b)?.toString() ?? b)
  );
}

/** Whether the text is an address with a host name. */
export function hasHostName(text: string): boolean {
  return Address.tryParse(text)?.isHostName === true;
}

/** Whether the text is a host name. It may end with a dot, which tells the resolver to skip the search domains. */
export function isHostName(text: string): boolean {
  const name = text.replace(/\.$/, '');
  if (name.length > MAX_HOST_NAME_LENGTH) return false;
  const labels = name.split('.');
  return labels.every((label) => LABEL.test(label)) && !NUMBER.test(labels.at(-1) ?? '');
}

/** Matches an IPv6 address without brackets and port, and returns the same shape as a regular expression match. */
function bareIpv6(text: string): readonly [string, string] | null {
  return isIPv6(text.split('%', 1)[0] ?? '') ? [text, text] : null;
}

/** RFC 5952: lower case, no leading zeros, the first longest run of zero groups as `::`. */
function canonicalIpv6(ip: string): string {
  const canonical = new URL(`http://[${ip}]`).hostname.slice(1, -1);
  // A URL writes an IPv4-mapped address in hexadecimal, but the RFC and Go keep the dotted form.
  const mapped = /^::ffff:(\w+):(\w+)$/.exec(canonical);
  if (mapped === null) return canonical;
  const [high = 0, low = 0] = mapped.slice(1).map((group) => parseInt(group, 16));
  return `::ffff:${high >> 8}.${high & 255}.${low >> 8}.${low & 255}`;
}
