#cloud-config
# User data for an autoscaled Rotunda edge on Debian or Ubuntu. Every machine of a region gets the same file.
# Replace the token from `rotunda invite --pool`, and the package's URL and checksum. See docs/operate/autoscaling.md.
write_files:
  # Any process on the machine may be able to read its user data. To avoid that, fetch the token from your secret store
  # in runcmd instead.
  - path: /etc/rotunda/join.token
    permissions: "0600"
    content: |
      rotunda-pool-1-REPLACE-WITH-YOUR-TOKEN
  - path: /etc/systemd/system/rotunda.service.d/autoscaled.conf
    content: |
      [Service]
      ExecStart=
      ExecStart=/usr/bin/rotunda node --join-token-file /etc/rotunda/join.token --drain-timeout 60s
      # The node retries until it is admitted. When the machine shuts down, it drains before the network stops.
      TimeoutStartSec=infinity
      TimeoutStopSec=90s
runcmd:
  - |
    set -e
    curl --fail --location --retry 5 --output /run/rotunda.deb https://packages.example.org/rotunda-VERSION-linux-amd64.deb
    echo "REPLACE-WITH-THE-SHA256  /run/rotunda.deb" | sha256sum --check
    # Automatic upgrades often run at the first boot. The timeout covers dpkg's lock, and the loop covers apt's other locks.
    tries=0
    until apt-get -o DPkg::Lock::Timeout=60 install --yes /run/rotunda.deb; do
      tries=$((tries + 1))
      [ "$tries" -lt 120 ] || exit 1
      sleep 5
    done
    chown root:rotunda /etc/rotunda/join.token
    chmod 0640 /etc/rotunda/join.token
    systemctl enable --now --no-block rotunda
