#!/bin/sh
# Usage, as root: guest.sh DIR
# Writes the kernel, the initrd and the disk of a Debian guest with Docker, containerd and the CNI plugins to DIR.
# At boot, the guest mounts its second disk at /opt/in, and runs /opt/in/init. Needs mmdebstrap and e2fsprogs.
set -eu
mkdir -p "$1"
root=$1/root
rm -rf "$root"
trap 'rm -rf "$root"' EXIT
# shellcheck disable=SC2016 # APT expands the format
mirror=$(apt-get indextargets --format '$(REPO_URI)' "Release: $(. /etc/os-release && echo "$VERSION_CODENAME")" 'Origin: Debian' | head -n 1)
packages=linux-image-cloud-amd64,iproute2,iptables,conntrack,procps,socat,busybox-static,bash-static,ca-certificates
packages=$packages,docker.io,docker-cli,docker-buildx,docker-compose,containernetworking-plugins
unshare --mount mmdebstrap --quiet --variant=apt --dpkgopt=force-unsafe-io --include=$packages trixie "$root" "deb ${mirror:-http://deb.debian.org/debian} trixie main"
printf '#!/bin/sh\nmkdir -p /opt/in && mount /dev/vdb /opt/in && exec bash /opt/in/init\n' >"$root/init"
chmod +x "$root/init"
cp -L "$root/vmlinuz" "$root/initrd.img" "$1"
mke2fs -q -F -t ext4 -d "$root" "$1/disk.new" 20G >/dev/null
mv "$1/disk.new" "$1/disk"
