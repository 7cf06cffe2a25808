# Example for /etc/rotunda/node.yaml. See rotunda.yaml(5) or docs/reference/config.md for all keys. To validate the file, run:
#   rotunda node --config /etc/rotunda/node.yaml --check
# `rotunda certs join` generates a configuration that matches the other nodes.
id: fra-1
region: eu-central
host: 203.0.113.10                    # address at which browsers and other nodes reach this node
http: {listen: ":443", url: "https://fra-1.example.org"}
acme: {hosts: [fra-1.example.org]}    # obtains the web certificate; browsers allow the microphone only over HTTPS
gossip: {key_file: gossip.key, label: example}
tls: {ca: ca.crt, cert: fra-1.crt, key: fra-1.key, region: fra-1.region}
tokens: {signing_key: token.key, guests: true}
