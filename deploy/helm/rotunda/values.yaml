# The nodes of one region in one cluster: a release for each region. docs/operate/cluster.md goes through it; docs/reference/config.md has every key of config.

# region is where these nodes stand, for example eu-central. Needed.
region: ""
# replicas is how many nodes there are, each on a machine of its own: pods are named RELEASE-0, RELEASE-1, …, and so are their nodes. An id
# stands for one node of the whole mesh, so every region's release has a name of its own.
replicas: 1
# host is the address under which browsers and other nodes reach the machine. Empty: what Kubernetes calls the machine's own address.
# Where a cloud translates addresses, give each machine a release of its own with nodeSelector and its outer address here.
host: ""
# url is what browsers put in front of a room's path; $(POD_NAME) in it is the pod's name. Empty: http://HOST:8080, of which browsers
# give the microphone to nobody.
url: ""

image:
  repository: rotunda
  tag: "" # empty: the chart's appVersion
  pullPolicy: IfNotPresent
imagePullSecrets: []

# keysSecret names a Secret with ca.crt, gossip.key, token.key and, of each pod, POD.crt, POD.key and (with regionKeys) POD.region, as
# rotunda certs and rotunda keygen make them. Needed.
keysSecret: ""
regionKeys: false
# webSecret names a Secret of type kubernetes.io/tls: the page's certificate. Empty: plain HTTP, for a proxy in front.
webSecret: ""

# control says that these nodes are in config.log.control: the ports of the control log are opened then.
control: false
# config is anything of the configuration file, over what the chart sets: gossip.label and gossip.seeds, log.control, limits, oidc, …
config:
  gossip:
    label: rotunda
  tokens:
    guests: false
  recording:
    space: 5 # gigabytes; keep it about 3 below persistence.size, which also holds the control log
  rooms: # how long rooms that are over are remembered, and their moderation records; leave a key out to keep them for ever
    keep: 30d
    keep_record: 1y

# hostPorts are ports of the machine. Those of media, cascade, gossip and the log are the same outside and inside, since nodes tell them to others.
hostPorts:
  http: 0 # 0: none; the page is reached through the service

# drainSeconds is how long a pod that ends moves its people to other nodes before it is stopped.
drainSeconds: 120

persistence:
  size: 8Gi
  storageClass: ""

resources:
  requests: {cpu: "1", memory: 512Mi}
  limits: {memory: 2Gi}

service:
  type: ClusterIP
  annotations: {}

podDisruptionBudget:
  maxUnavailable: 1

networkPolicy:
  enabled: true
  # scrapers are who may reach the port of metrics and health. Peers of a NetworkPolicy.
  scrapers:
    - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: monitoring}}

monitoring:
  serviceMonitor: false # kinds of prometheus-operator
  rules: false
  dashboards: false # a ConfigMap that Grafana's sidecar finds
  labels: {} # of all three, for operators that look for some
  interval: 15s

podAnnotations: {}
nodeSelector: {}
tolerations: []
priorityClassName: ""
