/** The flags that every daemon can have, with their environment variables and the options that they set. */
import { Address } from '../../protocol/address.js';
import { parseDuration } from '../../protocol/operator-input/typed-duration.js';
import { parseFailureDomain, parseVoters } from '../../settings/layout-settings.js';

export interface StandardFlag {
  /** In Commander's syntax, such as `--state-dir <dir>`. */
  readonly syntax: string;
  readonly description: string;
  readonly variable: string;
  /** The module option that the flag sets, such as `timeouts.ready`. `logs` is the option of `runDaemon`. */
  readonly option: string;
  /**
   * Converts the text of the flag or the variable. If it is absent, the module reads the variable and validates the
   * value.
   *
   * @throws Error that says what is wrong
   */
  readonly parse?: (text: string) => string | number;
}

/** The flags, by their heading in the help. */
export const STANDARD_FLAGS: Readonly<Record<string, readonly StandardFlag[]>> = {
  'Member:': [
    {
      syntax: '--state-dir <dir>',
      description: "directory for this member's state",
      variable: 'STATE_DIR',
      option: 'stateDir',
    },
    {
      syntax: '--socket-group <group>',
      description: 'group that owns the control socket',
      variable: 'SOCKET_GROUP',
      option: 'socketGroup',
    },
    {
      syntax: '--address <address>',
      description: 'ip:port or host:port at which the other members reach this one',
      variable: 'MICROCLUSTER_ADDRESS',
      option: 'address',
    },
    {
      syntax: '--listen-address <address>',
      description: 'ip:port to listen on, if it differs from --address',
      variable: 'MICROCLUSTER_LISTEN_ADDRESS',
      option: 'listenAddress',
    },
  ],
  'Cluster layout:': [
    {
      syntax: '--voters <number>',
      description: 'how many members vote: 3 (the default), 5 or 7',
      variable: 'MICROCLUSTER_VOTERS',
      option: 'voters',
      parse: parseVoters,
    },
    {
      syntax: '--failure-domain <number>',
      description: "the number of this member's rack or site (default: 0)",
      variable: 'MICROCLUSTER_FAILURE_DOMAIN',
      option: 'failureDomain',
      parse: parseFailureDomain,
    },
    {
      syntax: '--witness',
      description: "vote and store the data, but run none of the application's work",
      variable: 'MICROCLUSTER_WITNESS',
      option: 'witness',
    },
  ],
  'Unattended formation:': [
    {
      syntax: '--founders <list>',
      description: 'the machines that form the cluster, as name=address,name=address',
      variable: 'MICROCLUSTER_FOUNDERS',
      option: 'formation.founders',
    },
    {
      syntax: '--secret-file <file>',
      description: "file with the cluster's shared secret",
      variable: 'MICROCLUSTER_SECRET_FILE',
      option: 'formation.secretFile',
    },
    {
      syntax: '--name <name>',
      description: "this member's name (default: the short host name)",
      variable: 'MICROCLUSTER_NAME',
      option: 'formation.name',
    },
    {
      syntax: '--join-only',
      description: 'join an existing cluster, but never form a new one',
      variable: 'MICROCLUSTER_JOIN_ONLY',
      option: 'formation.joinOnly',
    },
  ],
  'Management server:': [
    {
      syntax: '--management-address <address>',
      description:
        'serve people and scripts at ip:port or :port with TLS, or at http://127.0.0.1:port; off disables it',
      variable: 'MICROCLUSTER_MANAGEMENT_ADDRESS',
      option: 'management.address',
    },
    {
      syntax: '--management-url <url>',
      description: 'the URL at which clients reach it, if that is a proxy or a DNS name',
      variable: 'MICROCLUSTER_MANAGEMENT_URL',
      option: 'management.url',
    },
  ],
  'Monitoring:': [
    {
      syntax: '--metrics <address>',
      description: 'serve metrics and probes over plain HTTP at ip:port; :port listens on loopback',
      variable: 'MICROCLUSTER_METRICS',
      option: 'metrics.address',
      parse: metricsAddress,
    },
    {
      syntax: '--log-format <format>',
      description: 'text (the default), or json for one object per line',
      variable: 'MICROCLUSTER_LOG_FORMAT',
      option: 'logs.format',
      parse: oneOf('text', 'json'),
    },
    {
      syntax: '--log-level <level>',
      description: 'info (the default), verbose or debug',
      variable: 'MICROCLUSTER_LOG_LEVEL',
      option: 'logs.level',
      parse: oneOf('info', 'verbose', 'debug'),
    },
  ],
  'Timing:': [
    {
      syntax: '--heartbeat <duration>',
      description: 'time between heartbeats (default: 10s)',
      variable: 'MICROCLUSTER_HEARTBEAT',
      option: 'heartbeatIntervalMs',
      parse: durationBetween('100ms', '1h'),
    },
    {
      syntax: '--network-latency <duration>',
      description:
        'expected latency between members; a silent leader is replaced after 8 to 30 times this value (default: 200ms)',
      variable: 'MICROCLUSTER_NETWORK_LATENCY',
      option: 'networkLatencyMs',
      parse: durationBetween('1ms', '1m'),
    },
    {
      syntax: '--ready-timeout <duration>',
      description:
        'timeout for the database to become ready after a start, bootstrap or join (default: 2m)',
      variable: 'MICROCLUSTER_READY_TIMEOUT',
      option: 'timeouts.ready',
      parse: durationBetween('1s', '1h'),
    },
    {
      syntax: '--request-timeout <duration>',
      description: 'timeout for a request to another member (default: 30s)',
      variable: 'MICROCLUSTER_REQUEST_TIMEOUT',
      option: 'timeouts.request',
      parse: durationBetween('100ms', '1h'),
    },
    {
      syntax: '--probe-timeout <duration>',
      description: 'timeout for checking whether a member is alive (default: 2s)',
      variable: 'MICROCLUSTER_PROBE_TIMEOUT',
      option: 'timeouts.probe',
      parse: durationBetween('50ms', '1h'),
    },
    {
      syntax: '--handover-timeout <duration>',
      description:
        'timeout for transferring leadership and the voter role at shutdown (default: 10s)',
      variable: 'MICROCLUSTER_HANDOVER_TIMEOUT',
      option: 'timeouts.handover',
      parse: durationBetween('0s', '1h'),
    },
    {
      syntax: '--stall-timeout <duration>',
      description:
        'how long the database process may be unresponsive before it is restarted (default: 1m)',
      variable: 'MICROCLUSTER_STALL_TIMEOUT',
      option: 'timeouts.stall',
      parse: durationBetween('1s', '1h'),
    },
    {
      syntax: '--drain-timeout <duration>',
      description: 'how long in-flight requests have to finish at shutdown (default: 0s)',
      variable: 'MICROCLUSTER_DRAIN_TIMEOUT',
      option: 'drainConnectionsTimeout',
      parse: durationBetween('0s', '1h'),
    },
  ],
};

function metricsAddress(text: string): string {
  const address = Address.parse(text.startsWith(':') ? `127.0.0.1${text}` : text);
  if (address.port === 0) throw new Error('The port must be between 1 and 65535.');
  return address.toString();
}

function oneOf(...choices: readonly string[]): (text: string) => string {
  return (text) => {
    const choice = text.trim().toLowerCase();
    if (!choices.includes(choice)) throw new Error(`Allowed choices are ${choices.join(', ')}.`);
    return choice;
  };
}

/** The returned function yields milliseconds. */
function durationBetween(shortest: string, longest: string): (text: string) => number {
  return (text) => {
    const value = milliseconds(text);
    if (value < milliseconds(shortest) || value > milliseconds(longest)) {
      throw new Error(`It must be between ${shortest} and ${longest}.`);
    }
    return value;
  };
}

function milliseconds(text: string): number {
  return Number(parseDuration(text) / 1_000_000n);
}
