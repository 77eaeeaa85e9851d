/**
 * `/usr/share/NAME/dry-run`, which the operator runs from an extracted package. It copies the user and the environment
 * of the running daemon, so it needs no parser for the unit, its drop-ins or the environment file.
 */
export function dryRunScript(name: string, bundle: string): string {
  return String.raw`#!/bin/sh
# Applies this release's migrations to a copy of the running member's data.
set -e

fail() {
  echo "Error: $1" >&2
  exit 1
}

id_of_daemon() {
  sed -n "s/^$1:\t//p" "/proc/$pid/status" | cut -f 1 | xargs | tr ' ' ,
}

[ $# = 0 ] || fail "The dry run takes no arguments. Run: sudo $0"
[ "$(id -u)" = 0 ] || fail "The dry run must start as root. Run: sudo $0"
pid=$(systemctl show --property MainPID --value ${name}.service)
[ "$pid" != 0 ] || fail "The dry run needs the running service. Run: systemctl start ${name}"
program=$(readlink -m -- "$0/../../../..${bundle}/bin/${name}")
gid=$(id_of_daemon Gid)
groups=$(id_of_daemon Groups)
[ -n "$groups" ] || groups=$gid

# The daemon controls its environment, so root must not load it.
cd /
exec env -i setpriv --reuid "$(id_of_daemon Uid)" --regid "$gid" --groups "$groups" --no-new-privs bash -c '
  if [ ! -x "$0" ]; then
    echo "Error: $(id -un) cannot run $0. Extract the package to a folder in /opt" >&2
    exit 1
  fi
  while IFS= read -r -d "" variable; do
    case $variable in
      NOTIFY_SOCKET=* | WATCHDOG_*=* | LISTEN_PID=* | LISTEN_FD*=*) ;;
      *) export "$variable" ;;
    esac
  done
  [ -z "$1" ] || export TMPDIR="$1"
  MICROCLUSTER_TRY_UPDATES=1 exec "$0"' "$program" "$TMPDIR" <"/proc/$pid/environ"
`;
}
