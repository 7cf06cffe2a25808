#!/bin/sh
# Runs before the package is removed (dpkg passes "remove", rpm passes 0), and does nothing on an upgrade. The
# configuration, keys and data are kept.
set -e
case "$1" in
remove | 0)
	if [ -d /run/systemd/system ]; then
		systemctl --no-reload disable --now rotunda.service
	fi
	;;
esac
