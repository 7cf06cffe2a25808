# Example for /etc/rotunda/node.yaml, which is optional. `rotunda node --domain NAME --service` generates all that a node needs, and
# this file overrides it. See rotunda.yaml(5) or docs/reference/config.md for all keys. To validate the file, run:
#   rotunda node --check
recording: {allowed: true}
acme: {email: ops@example.org}
