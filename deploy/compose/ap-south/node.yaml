# One of three nodes that compose.yaml runs on one machine. See docs/reference/config.md for all keys.
id: ap-south
region: ap-south
host: 172.30.7.13 # address in the Compose network; browsers use the published ports
http: {url: "http://127.0.0.1:8280"}
media: {listen: ":8281", advertise: [127.0.0.1, 172.30.7.13]} # Firefox does not send to loopback
gossip:
  key_file: keys/gossip.key
  label: compose
  seeds: ["172.30.7.11:7946", "172.30.7.12:7946", "172.30.7.13:7946"]
log:
  control:
    - {id: us-east, peer: "172.30.7.11:2380", client: "172.30.7.11:2379"}
    - {id: eu-west, peer: "172.30.7.12:2380", client: "172.30.7.12:2379"}
    - {id: ap-south, peer: "172.30.7.13:2380", client: "172.30.7.13:2379"}
admin: {metrics_listen: ":9091"} # for Prometheus; run admin commands in the container: docker compose exec ap-south rotunda drain …
tls: {ca: keys/ca.crt, cert: keys/ap-south.crt, key: keys/ap-south.key, region: keys/ap-south.region}
tokens: {signing_key: keys/token.key, guests: true}
