/** The scripts that dpkg runs. They also work without a running systemd, such as in a chroot. */
import { serviceUser } from './service-files.js';

/** The scripts by their names in the control archive. */
export function maintainerScripts(name: string): Record<string, string> {
  const header = `#!/bin/sh
set -e

unit=${name}.service
# During an upgrade, holds the state that the service had before it.
state_file=/run/${name}.before-upgrade

has_systemd() {
  [ -z "\${DPKG_ROOT:-}" ] && [ -d /run/systemd/system ]
}
`;
  return {
    postinst: header + postinst(name),
    prerm: header + PRERM,
    postrm: header + postrm(name),
  };
}

function postinst(name: string): string {
  const user = serviceUser(name);
  return `
case "$1" in
  configure | abort-upgrade | abort-deconfigure | abort-remove) ;;
  *) exit 0 ;;
esac

if ! getent passwd ${user} >/dev/null; then
  if getent passwd ${name} >/dev/null && { [ -n "$2" ] || [ "$(stat -L -c %U /var/lib/${name} 2>/dev/null)" = ${name} ]; }; then
    # An earlier package ran as ${name}. With the same IDs, its files stay accessible wherever they are.
    useradd --system --non-unique --uid "$(id -u ${name})" --gid "$(id -g ${name})" --groups "$(id -G ${name} | tr ' ' ,)" \\
      --home-dir /nonexistent --no-create-home --shell /usr/sbin/nologin ${user}
  else
    addgroup --quiet --system ${name}
    adduser --quiet --system --force-badname --ingroup ${name} --home /nonexistent --no-create-home ${user}
  fi
fi
[ -e /var/lib/${name} ] || install -d -o ${user} -g ${name} -m 0750 /var/lib/${name}

# This is true on the first installation, and until the operator disables the service.
if deb-systemd-helper --quiet was-enabled "$unit"; then
  deb-systemd-helper enable "$unit" >/dev/null || true
else
  deb-systemd-helper update-state "$unit" >/dev/null || true
fi

policy_allows_start() {
  ! command -v policy-rc.d >/dev/null || policy-rc.d "$unit" start || [ $? = 104 ]
}

start_service() {
  case "$(cat "$state_file" 2>/dev/null)" in
    '') deb-systemd-invoke start "$unit" ;;
    inactive | failed | deactivating) ;;
    # deb-systemd-invoke would skip a service that was running but is not enabled.
    *) if policy_allows_start; then systemctl start "$unit"; fi ;;
  esac
}

if has_systemd; then
  systemctl --system daemon-reload || true
  # The start returns once the member has opened its database, or waits for the others to be upgraded.
  start_service || echo "${name} has not started. See: journalctl --unit $unit" >&2
fi
rm -f "$state_file"
`;
}

/** The daemon loads code on demand and restarts its database process, so it must stop before its files change. */
const PRERM = `
has_systemd || exit 0

if [ "$1" = remove ]; then
  rm -f "$state_file"
elif [ ! -e "$state_file" ]; then
  systemctl is-active "$unit" >"$state_file" || true
fi
deb-systemd-invoke stop "$unit" || true
`;

/** The state directory may hold the last copy of the cluster's data, so not even a purge deletes it. */
function postrm(name: string): string {
  return `
if [ "$1" = purge ]; then
  rm -f "$state_file"
  deb-systemd-helper purge "$unit" >/dev/null || true
  rmdir /var/lib/${name} 2>/dev/null || true
  for kept in /var/lib/${name} /etc/${name}/secret /etc/${name}/s3-credentials; do
    [ ! -e "$kept" ] || echo "Keeping $kept. Delete it yourself if you no longer need it."
  done
fi

if [ "$1" = remove ] && has_systemd; then
  systemctl --system daemon-reload || true
fi
`;
}
