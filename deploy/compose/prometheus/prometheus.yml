global: {scrape_interval: 5s, evaluation_interval: 15s}
rule_files: [rules.yml]
scrape_configs:
  - job_name: rotunda
    honor_labels: true # keeps the region label of metrics that describe other nodes
    http_sd_configs: # each node lists all nodes
      - {url: "http://us-east:9091/v1/targets", refresh_interval: 15s}
      - {url: "http://eu-west:9091/v1/targets", refresh_interval: 15s}
      - {url: "http://ap-south:9091/v1/targets", refresh_interval: 15s}
