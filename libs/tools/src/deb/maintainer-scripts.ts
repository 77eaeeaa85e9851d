/** The scripts that dpkg runs. They also work without a running systemd, such as in a chroot. */
import { installerDirectory, NO_START_VARIABLE } from '../installer/paths.js';
import { serviceUser } from './service-files.js';
import type { SystemFiles } from './system-files.js';

/** The scripts by their names in the control archive. */
export function maintainerScripts(
  name: string,
  system: SystemFiles,
  hasInstaller = false,
): Record<string, string> {
  const { units, steps } = system;
  // systemctl expands the pattern to the instances of a template.
  const patterns = units.map((unit) => unit.replace('@.', '@*.'));
  const header = `#!/bin/sh
set -e

unit=${name}.service
# During an upgrade, holds the state that the service had before it.
state_file=/run/${name}.before-upgrade
other_units='${patterns.join(' ')}'
# Lists the checksum of the application's system files and its units, as they were last configured.
units_file=/var/lib/misc/${name}.units

has_systemd() {
  [ -z "\${DPKG_ROOT:-}" ] && [ -d /run/systemd/system ]
}
`;
  return {
    ...(steps.preinst !== undefined && {
      preinst: `#!/bin/sh\nset -e\n${inSubshell(steps.preinst)}`,
    }),
    postinst: header + postinst(name, system),
    prerm: header + (hasInstaller ? stopInstaller(name) : '') + inSubshell(steps.prerm) + PRERM,
    postrm:
      header + inSubshell(steps.postrm) + postrm(name) + (hasInstaller ? purgeInstaller(name) : ''),
  };
}

/** In a subshell, the project's steps cannot end the script with `exit 0`, or change its variables. */
function inSubshell(steps: string | undefined): string {
  return steps === undefined ? '' : `\n(\n:\n${steps}\n)\n`;
}

/** Without these programs, systemd applies the files when the machine boots. */
function apply(command: string, files: readonly string[]): string {
  const [program] = command.split(' ');
  return files.length === 0
    ? ''
    : `! command -v ${program} >/dev/null || ${command} \${DPKG_ROOT:+--root="$DPKG_ROOT"} '${files.join("' '")}' || true\n`;
}

function postinst(name: string, { sysusers, tmpfiles, checksum, steps }: SystemFiles): string {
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
${apply('systemd-sysusers', sysusers)}${apply('systemd-tmpfiles --create', tmpfiles)}${inSubshell(steps.postinst)}
set -f
configured_checksum= configured_units=
[ ! -e "$units_file" ] || read -r configured_checksum configured_units <"$units_file" || true

has_word() {
  case " $1 " in *" $2 "*) ;; *) return 1 ;; esac
}

for dropped in $configured_units; do
  if has_word "$other_units" "$dropped"; then continue; fi
  if has_systemd; then deb-systemd-invoke stop "$dropped" || true; fi
  deb-systemd-helper purge "$dropped" >/dev/null || true
done

for each in $other_units $unit; do
  case "$each" in *'@*'*) continue ;; esac
  # This is true on the first installation, and until the operator disables the unit.
  if deb-systemd-helper --quiet was-enabled "$each"; then
    deb-systemd-helper enable "$each" >/dev/null || true
  else
    deb-systemd-helper update-state "$each" >/dev/null || true
  fi
done

start_other_unit() {
  if has_word "$configured_units" "$1"; then
    [ "$configured_checksum" = ${checksum} ] || deb-systemd-invoke try-restart "$1"
  elif [ "$(systemctl is-enabled "$1" 2>/dev/null)" = enabled ]; then
    deb-systemd-invoke start "$1"
  fi
}

policy_allows_start() {
  ! command -v policy-rc.d >/dev/null || policy-rc.d "$unit" start || [ $? = 104 ]
}

start_service() {
  case "$(cat "$state_file" 2>/dev/null)" in
    '') deb-systemd-invoke start "$unit" ;;
    inactive | failed | deactivating) ;;
    # deb-systemd-invoke would skip a service that was running but is not enabled.
    # Restart it, because a socket or another unit may have started the previous release meanwhile.
    *) if policy_allows_start; then systemctl restart "$unit"; fi ;;
  esac
}

print_setup_link() {
  link=$(${name}ctl console --setup 2>&1) || return 0
  # apt copies the terminal that it gives to dpkg into /var/log/apt/term.log. Write to apt's own output instead.
  output=/proc/$(sed -n 's/^PPid:[^0-9]*//p' /proc/$PPID/status)/fd/1
  if [ -t 1 ] && [ -n "\${DPKG_FRONTEND_LOCKED:-}" ] && { [ -c "$output" ] || [ -p "$output" ]; }; then
    # apt has put its terminal into raw mode, in which a line needs a carriage return.
    printf '\\n%s\\n\\n' "$link" | sed 's/$/\\r/' >>"$output"
  else
    printf '\\n%s\\n\\n' "$link"
  fi
}

if has_systemd; then
  systemctl --system daemon-reload || true
  for each in $other_units; do
    start_other_unit "$each" || echo "$each has not started. See: journalctl --unit $each" >&2
  done
fi
if has_systemd && [ -z "\${${NO_START_VARIABLE}:-}" ]; then
  # The start returns once the member has opened its database, or waits for the others to be upgraded.
  start_service || echo "${name} has not started. See: journalctl --unit $unit" >&2
  [ -e "$state_file" ] || print_setup_link || true
fi
rm -f "$state_file"
if [ -z "$other_units" ]; then
  rm -f "$units_file"
else
  printf '%s\\n' "${checksum} $other_units" >"$units_file.new"
  mv "$units_file.new" "$units_file"
fi
`;
}

/**
 * The daemon loads code on demand and restarts its database process, so it must stop before its files change. The other
 * units keep running during an upgrade.
 */
const PRERM = `
set -f
[ "$1" != remove ] || rm -f "$state_file" "$units_file"
has_systemd || exit 0

if [ "$1" = remove ]; then
  deb-systemd-invoke stop "$unit" || true
  # Stop the daemon again with the other units, because one of them may have started it.
  [ -z "$other_units" ] || deb-systemd-invoke stop $other_units "$unit" || true
else
  [ -e "$state_file" ] || systemctl is-active "$unit" >"$state_file" || true
  deb-systemd-invoke stop "$unit" || true
fi
`;

/** Only a removal stops the installer, because it may be the program that runs an upgrade. */
function stopInstaller(name: string): string {
  return `
if [ "$1" = remove ] && has_systemd; then
  deb-systemd-invoke stop ${name}-update.path ${name}-update.service || true
fi
`;
}

function purgeInstaller(name: string): string {
  return `
[ "$1" != purge ] || rm -rf "\${DPKG_ROOT:-}${installerDirectory(name)}"
`;
}

/** The state directory and the backups may be the last copy of the cluster's data, so not even a purge deletes them. */
function postrm(name: string): string {
  return `
set -f
if [ "$1" = purge ]; then
  rm -f "$state_file" "$units_file"
  deb-systemd-helper purge "$unit" $other_units >/dev/null || true
  rmdir /var/lib/${name} 2>/dev/null || true
  for kept in /var/lib/${name} /srv/backups/${name} /etc/${name}/secret /etc/${name}/s3-credentials /etc/${name}/setup-code; do
    [ ! -e "$kept" ] || echo "Keeping $kept. Delete it yourself if you no longer need it."
  done
fi

if [ "$1" = remove ] && has_systemd; then
  systemctl --system daemon-reload || true
fi
`;
}
