#!/bin/sh
# Runs after an installation or an upgrade. A running node keeps using the old binary, so an upgrade disconnects no
# clients.
set -e
getent group rotunda >/dev/null || groupadd --system rotunda
getent passwd rotunda >/dev/null ||
	useradd --system --gid rotunda --home-dir /var/lib/rotunda --no-create-home --shell /usr/sbin/nologin rotunda
# The setgid bit gives new files the node's group, so the node can read the keys that `rotunda certs` creates here and
# other users cannot.
chown root:rotunda /etc/rotunda
chmod 2750 /etc/rotunda
if [ -d /run/systemd/system ]; then
	systemctl daemon-reload
	# This sets only our two keys, because other programs, such as Docker, may have changed others since the boot. It reads all
	# files in their order, so the operator's own values win. It fails in a container.
	PATH=/usr/lib/systemd:/lib/systemd systemd-sysctl --prefix=net.core.rmem_max --prefix=net.core.wmem_max || true
fi
