/** The files that run the daemon as a service. */

/** The longest user name that systemd accepts without a warning. */
const MAX_USER_LENGTH = 31;
/** The environment file sets these. The unit lists them, so that a daemon without the standard flags does not warn. */
const DEFAULTS = {
  metrics: 'MICROCLUSTER_METRICS=127.0.0.1:9464',
  logFormat: 'MICROCLUSTER_LOG_FORMAT=json',
};

/** Debian Policy 9.2.1 recommends the underscore. The group keeps the plain name, because operators join it. */
export function serviceUser(name: string): string {
  return name.length < MAX_USER_LENGTH ? `_${name}` : name;
}

/** The systemd unit. docs/reference/systemd.md shows it and explains its settings. */
export function serviceUnit(name: string): string {
  return `[Unit]
Description=Member of a ${name} cluster
Documentation=man:${name}(8)
Wants=network-online.target
After=network-online.target
StartLimitIntervalSec=0

[Service]
Type=notify
User=${serviceUser(name)}
Group=${name}
Environment=NODE_ENV=production STATE_DIR=/var/lib/${name} SOCKET_GROUP=${name}
Environment=MICROCLUSTER_SETUP_CODE_FILE=/etc/${name}/setup-code
Environment=MICROCLUSTER_PACKAGE_DEFAULTS=${Object.values(DEFAULTS).join()}
EnvironmentFile=-/etc/${name}/${name}.env
ExecStartPre=+/bin/sh -c 'for file in /etc/${name}/secret /etc/${name}/s3-credentials "$MICROCLUSTER_SECRET_FILE" "$MICROCLUSTER_SETUP_CODE_FILE" "$MICROCLUSTER_BACKUP_S3_CREDENTIALS_FILE" "$AWS_SHARED_CREDENTIALS_FILE"; do case "$file" in /etc/${name}/*) [ -f "$file" ] && chown root:${name} "$file" && chmod 0640 "$file";; esac; done || true'
ExecStartPre=+/bin/sh -c 'umask 022; mkdir -p -m 0700 /srv/backups/${name} && chown --no-dereference --from=root ${serviceUser(name)} /srv/backups/${name} || true'
ExecStart=/usr/bin/${name}
Restart=always
RestartSec=1s
WatchdogSec=30s
KillMode=mixed
StateDirectory=${name}
StateDirectoryMode=0750
ReadWritePaths=-/srv/backups/${name}
LimitNOFILE=65536

CapabilityBoundingSet=
LockPersonality=yes
NoNewPrivileges=yes
PrivateDevices=yes
PrivateTmp=yes
ProtectClock=yes
ProtectControlGroups=yes
ProtectHome=yes
ProtectKernelLogs=yes
ProtectKernelModules=yes
ProtectKernelTunables=yes
ProtectProc=invisible
ProtectSystem=strict
RestrictAddressFamilies=AF_UNIX AF_INET AF_INET6 AF_NETLINK
RestrictNamespaces=yes
RestrictRealtime=yes
RestrictSUIDSGID=yes
SystemCallArchitectures=native
SystemCallErrorNumber=EPERM
SystemCallFilter=@system-service

[Install]
WantedBy=multi-user.target
`;
}

/** Runs a keepalived of its own, with its own files, while the daemon runs, has a virtual address and is no witness. */
export function virtualAddressUnit(name: string): string {
  return `[Unit]
Description=Virtual address of a ${name} cluster
Documentation=man:${name}(8)
Wants=network-online.target
After=network-online.target
# keepalived stops after the daemon, which first closes its clients' connections and then gives up the address.
PartOf=${name}.service
Before=${name}.service
StartLimitIntervalSec=0

[Service]
Type=exec
EnvironmentFile=-/etc/${name}/${name}.env
ExecCondition=/bin/sh -c 'test -n "$$MICROCLUSTER_VIRTUAL_ADDRESS" || test -e /var/lib/${name}/virtual-address'
ExecCondition=/bin/sh -c '! echo $$MICROCLUSTER_WITNESS | grep -Eiqx "1|true|yes|on"'
ExecStartPre=/bin/sh -c '/usr/bin/${name}ctl virtual-address config >%t/%N/keepalived.conf'
# The environment may hold credentials, which keepalived and its checks must not inherit.
ExecStart=/usr/bin/env -i PATH=/usr/local/sbin:/usr/sbin:/usr/bin:/sbin:/bin keepalived --vrrp --dont-fork --log-console --no-syslog --use-file %t/%N/keepalived.conf --pid %t/%N/keepalived.pid --vrrp_pid %t/%N/vrrp.pid
Restart=always
RestartSec=5s
KillMode=mixed
RuntimeDirectory=%N
SyslogIdentifier=%N

CapabilityBoundingSet=CAP_DAC_READ_SEARCH CAP_KILL CAP_NET_ADMIN CAP_NET_RAW CAP_SETGID CAP_SETUID
NoNewPrivileges=yes
PrivateDevices=yes
PrivateTmp=yes
ProtectControlGroups=yes
ProtectHome=yes
ProtectKernelModules=yes
ProtectSystem=strict
`;
}

/** Watches the daemon's copy of the cluster's virtual address, because the daemon may not control other units. */
export function virtualAddressPathUnit(name: string): string {
  return `[Unit]
Description=Changes of the virtual address of a ${name} cluster
Documentation=man:${name}(8)
PartOf=${name}.service
Before=${name}.service
# By default, a path unit precedes basic.target, which makes the boot cyclic if its folder is on a network volume.
DefaultDependencies=no
Conflicts=shutdown.target
Before=shutdown.target

[Path]
PathChanged=/var/lib/${name}/virtual-address
`;
}

/** The service that {@link virtualAddressPathUnit} starts. */
export function virtualAddressReloadUnit(name: string): string {
  return `[Unit]
Description=Reload of the virtual address of a ${name} cluster
Documentation=man:${name}(8)
StartLimitIntervalSec=0

[Service]
Type=oneshot
EnvironmentFile=-/etc/${name}/${name}.env
# A machine's own address takes precedence, so its keepalived keeps running.
ExecCondition=/bin/sh -c 'test -z "$$MICROCLUSTER_VIRTUAL_ADDRESS"'
# Do not wait, because the path unit ignores changes while this service runs.
ExecStart=systemctl --no-block restart ${name}-virtual-address.service
`;
}

/** The conffile. It must not depend on the release, or dpkg would ask about an edited copy during an upgrade. */
export function environmentFile(name: string): string {
  return `# The environment of ${name}.service. "${name} --help" lists all variables.
# After a change, run: systemctl restart ${name}

# To form a cluster, give every machine the same founders and the same secret.
# Create the secret on one machine, and copy it to the others:
#   ${name}ctl secret generate /etc/${name}/secret
#MICROCLUSTER_FOUNDERS=n1=10.0.0.1:8443,n2=10.0.0.2:8443,n3=10.0.0.3:8443
#MICROCLUSTER_SECRET_FILE=/etc/${name}/secret

# This member's name. The default is the short host name.
#MICROCLUSTER_NAME=n1

# The address at which the others reach this member. A founder's default is its entry above.
#MICROCLUSTER_ADDRESS=10.0.0.4:8443

# The address to listen on, if it differs, as it does behind NAT.
#MICROCLUSTER_LISTEN_ADDRESS=0.0.0.0:8443

# Set this once the cluster exists, so that machines with empty disks never form a second one.
#MICROCLUSTER_JOIN_ONLY=1

# Metrics and probes over plain HTTP, without authentication.
${DEFAULTS.metrics}

# text or json, and info, verbose or debug.
${DEFAULTS.logFormat}
#MICROCLUSTER_LOG_LEVEL=info
`;
}

/** `/usr/bin/NAMEctl`. sudo clears the environment, so the default cannot come from a shell profile. */
export function commandLineWrapper(name: string, bundle: string): string {
  return `#!/bin/sh
export STATE_DIR="\${STATE_DIR:-/var/lib/${name}}"
exec '${bundle}/bin/${name}ctl' "$@"
`;
}
