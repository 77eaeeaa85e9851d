/** Writes keepalived's configuration. Pure. */
import { InvalidValueError } from '../../errors/invalid-value-error.js';
import { quoted } from '../../protocol/operator-input/typed-word.js';
import { CHECK_INTERVAL_MS, FAILURES_TO_ACT, HOLDER_CHECK } from './holder-check.js';
import { RANK_CHECKS } from './rank.js';

/** keepalived has no escapes, and gives white space, quotes, braces, `#`, `!`, `$` and `~` a meaning. */
const PLAIN_WORD = /^[\w/[][\w./:[\]+-]*$/;

export interface KeepalivedSettings {
  readonly address: string;
  readonly device: string;
  readonly routerId: number;
  /** The `ip:port` at which this machine reaches the daemon's probes. */
  readonly probes: string;
  /** The absolute paths of these programs. */
  readonly curl: string;
  readonly setpriv: string;
}

/** @throws InvalidValueError if a value could change the meaning of the configuration */
export function renderConfig(settings: KeepalivedSettings): string {
  const { address, device, routerId, probes, curl, setpriv } = settings;
  const unsafe = [address, device, probes, curl, setpriv].find((word) => !PLAIN_WORD.test(word));
  if (unsafe !== undefined) {
    throw new InvalidValueError(
      `keepalived's configuration cannot contain ${quoted(unsafe)}; use a name with only letters, digits, dots, hyphens and underscores`,
    );
  }
  const timeout = (0.9 * CHECK_INTERVAL_MS) / 1_000;
  // Drop privileges with setpriv. With a script_user other than root, `keepalived --config-test` 2.2.7 terminates itself.
  const asNobody = `${setpriv} --reuid 65534 --regid 65534 --clear-groups`;
  const check = (path: string, intervalMs = CHECK_INTERVAL_MS): string =>
    `script "${asNobody} ${curl} --disable --silent --fail --globoff --noproxy * --max-time ${timeout} --output /dev/null http://${probes}${path}"
  interval ${intervalMs / 1_000}
  fall ${FAILURES_TO_ACT}
  init_fail`;
  const rankScripts = RANK_CHECKS.map(
    ({ rank, path, weight, intervalMs }) => `vrrp_script rank_${rank} {
  ${check(path, intervalMs)}
  weight ${weight}
}`,
  );
  return `global_defs {
  vrrp_version 3
  enable_script_security
  script_user root
  dynamic_interfaces
}

# A machine gives up the address if its daemon is dead, shutting down, or not a member.
vrrp_script member_live {
  ${check(HOLDER_CHECK)}
}

# A ready member is preferred, but one member holds the address even without a quorum.
vrrp_script member_ready {
  ${check('/readyz')}
  weight 50
}

# If no member is ready, the application's own checks decide. A member with a worse rank fails more of these scripts.
${rankScripts.join('\n\n')}

vrrp_instance cluster {
  state BACKUP
  interface ${device}
  virtual_router_id ${routerId}
  priority 100
  advert_int 0.5
  # After a partition, this makes the remaining holder announce itself to the other one's clients.
  higher_prio_send_advert true
  # The machine must never use the address as the source of its own connections.
  virtual_ipaddress {
    ${address.includes(':') ? `${address}/128 preferred_lft 0` : `${address}/32`}
  }
  track_script {
    member_live
    member_ready
    ${RANK_CHECKS.map(({ rank }) => `rank_${rank}`).join('\n    ')}
  }
}
`;
}
