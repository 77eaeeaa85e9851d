#!/bin/sh
# Replaces systemctl in a throwaway root. It runs notes.service as the unit describes, without its sandbox. A start
# returns before the daemon is ready.
setting() {
  sed -n "s/^$1=[-+]\?//p" /usr/lib/systemd/system/notes.service
}

supervise() {
  set -a
  eval "$(setting Environment)"
  . "$(setting EnvironmentFile)"
  eval "$(setting ExecStartPre)"
  setpriv --reuid "$(setting User)" --regid "$(setting Group)" --init-groups --no-new-privs "$(setting ExecStart)" &
  echo $! >/run/notes.pid
  wait
  rm /run/notes.pid
}

case "$*" in
  *MainPID*) cat /run/notes.pid 2>/dev/null || echo 0 ;;
  *is-active*) if [ -e /run/notes.pid ]; then echo active; else echo inactive; fi ;;
  *is-enabled*) echo enabled ;;
  *start*) setsid --fork env -i PATH="$PATH" "$0" supervise </dev/null >>/run/notes.log 2>&1 ;;
  *stop*) kill "$(cat /run/notes.pid)" && timeout 120 sh -c 'while [ -e /run/notes.pid ]; do sleep 0.05; done' ;;
  supervise) supervise ;;
esac
