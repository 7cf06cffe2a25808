# Three nodes in three regions on one machine, with Prometheus and Grafana. To start them:
#
#   docker compose build && ./keys.sh && docker compose up
#
# The web page is at http://127.0.0.1:8080 (eu-west: 8180, ap-south: 8280), Prometheus at :9091, Grafana at :3000.
# `docker compose exec us-east rotunda console` prints a link for hosting.
#
# To reach the nodes from other machines, set ADVERTISE_IP to this machine's IPv4 address, in the environment or in a
# file .env in this directory. Behind NAT, set it to the public address, and BIND_IP to a local one or 0.0.0.0. The
# nodes serve plain HTTP, so browsers on other machines can listen but do not allow microphone access.
# Prometheus and Grafana stay on 127.0.0.1. Firefox needs ADVERTISE_IP unless Docker runs directly on this machine, as on Linux.
name: rotunda

x-node: &node
  image: rotunda
  pull_policy: never # us-east builds the image for all services
  restart: unless-stopped
  stop_grace_period: 45s
  read_only: true
  tmpfs: ["/tmp:mode=1777"]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

services:
  keys: # used by keys.sh to generate the keys
    image: rotunda
    pull_policy: never
    profiles: [setup]
    network_mode: none
    volumes: ["keys:/etc/rotunda/keys"]

  us-east:
    <<: *node
    build: {context: ../.., dockerfile: deploy/container/Dockerfile}
    volumes: ["./us-east/node.yaml:/etc/rotunda/node.yaml:ro", "keys:/etc/rotunda/keys:ro", "us-east:/var/lib/rotunda"]
    environment: {ROTUNDA_HTTP_URL: "${ADVERTISE_IP:+http://${ADVERTISE_IP:-}:8080}", ROTUNDA_MEDIA_ADVERTISE: "${ADVERTISE_IP:-}"}
    ports:
      - "${BIND_IP:-${ADVERTISE_IP:-127.0.0.1}}:8080:8080/tcp"
      - "${BIND_IP:-${ADVERTISE_IP:-127.0.0.1}}:8081:8081/udp"
      - "${BIND_IP:-${ADVERTISE_IP:-127.0.0.1}}:8081:8081/tcp"
    networks: {mesh: {ipv4_address: 172.30.7.11}}

  eu-west:
    <<: *node
    volumes: ["./eu-west/node.yaml:/etc/rotunda/node.yaml:ro", "keys:/etc/rotunda/keys:ro", "eu-west:/var/lib/rotunda"]
    environment: {ROTUNDA_HTTP_URL: "${ADVERTISE_IP:+http://${ADVERTISE_IP:-}:8180}", ROTUNDA_MEDIA_ADVERTISE: "${ADVERTISE_IP:-}"}
    ports:
      - "${BIND_IP:-${ADVERTISE_IP:-127.0.0.1}}:8180:8080/tcp"
      - "${BIND_IP:-${ADVERTISE_IP:-127.0.0.1}}:8181:8181/udp"
      - "${BIND_IP:-${ADVERTISE_IP:-127.0.0.1}}:8181:8181/tcp"
    networks: {mesh: {ipv4_address: 172.30.7.12}}

  ap-south:
    <<: *node
    volumes: ["./ap-south/node.yaml:/etc/rotunda/node.yaml:ro", "keys:/etc/rotunda/keys:ro", "ap-south:/var/lib/rotunda"]
    environment: {ROTUNDA_HTTP_URL: "${ADVERTISE_IP:+http://${ADVERTISE_IP:-}:8280}", ROTUNDA_MEDIA_ADVERTISE: "${ADVERTISE_IP:-}"}
    ports:
      - "${BIND_IP:-${ADVERTISE_IP:-127.0.0.1}}:8280:8080/tcp"
      - "${BIND_IP:-${ADVERTISE_IP:-127.0.0.1}}:8281:8281/udp"
      - "${BIND_IP:-${ADVERTISE_IP:-127.0.0.1}}:8281:8281/tcp"
    networks: {mesh: {ipv4_address: 172.30.7.13}}

  prometheus:
    image: prom/prometheus:v3.5.0
    restart: unless-stopped
    command: ["--config.file=/etc/prometheus/prometheus.yml", "--storage.tsdb.path=/prometheus"]
    volumes: ["./prometheus/prometheus.yml:/etc/prometheus/prometheus.yml:ro", "../prometheus/rules.yml:/etc/prometheus/rules.yml:ro", "prometheus:/prometheus"]
    ports: ["127.0.0.1:9091:9090/tcp"]
    networks: [mesh]

  grafana:
    image: grafana/grafana:12.2.0
    restart: unless-stopped
    environment: {GF_AUTH_ANONYMOUS_ENABLED: "true", GF_AUTH_ANONYMOUS_ORG_ROLE: Viewer, GF_ANALYTICS_REPORTING_ENABLED: "false"}
    volumes: ["./grafana/sources.yaml:/etc/grafana/provisioning/datasources/rotunda.yaml:ro", "./grafana/dashboards.yaml:/etc/grafana/provisioning/dashboards/rotunda.yaml:ro", "../grafana:/var/lib/grafana/dashboards:ro"]
    ports: ["127.0.0.1:3000:3000/tcp"]
    depends_on: [prometheus]
    networks: [mesh]

networks:
  mesh:
    ipam: {config: [{subnet: 172.30.7.0/24}]}

volumes: {keys: {}, us-east: {}, eu-west: {}, ap-south: {}, prometheus: {}}
