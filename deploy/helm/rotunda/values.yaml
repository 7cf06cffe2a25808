# Each release deploys the nodes of one region in one cluster. See docs/operate/kubernetes.md for the setup,
# and docs/reference/config.md for the keys under config.

# region is the region of these nodes, for example eu-central. Required.
region: ""
# replicas is the number of nodes. Each runs on its own machine. Pods and their nodes are named RELEASE-0, RELEASE-1
# and so on. Node IDs must be unique in the mesh, so use a different release name in each region.
replicas: 1
# host is the public IP address or DNS name at which browsers and other nodes reach the pod's machine. $(POD_NAME) is
# replaced by the pod's name. Keep a single pod on its machine with nodeSelector. Required unless useMachineAddress is set.
host: ""
# stableAddresses declares that each pod's host, url and control log addresses always lead to the machine that runs it,
# because local volumes keep the pods in place or because DNS follows them. nodeSelector cannot ensure this for several
# replicas. They require it, unless both useMachineAddress and behindProxy are set and control is not.
stableAddresses: false
# useMachineAddress advertises the address that Kubernetes reports for the machine (status.hostIP). Set it only if
# browsers and all other nodes can reach that address. On most managed clusters they cannot.
useMachineAddress: false
# url is the public base URL of a node's page. $(POD_NAME) is replaced by the pod's name. Browsers allow microphone
# access only over HTTPS. Required.
url: ""
# behindProxy declares that your proxy or load balancer forwards each node's url to its pod. Otherwise, hostPorts.http
# must be the port of url.
behindProxy: false

image:
  repository: rotunda
  tag: "" # defaults to the chart's appVersion
  pullPolicy: IfNotPresent
imagePullSecrets: []

# keysSecret names a Secret with ca.crt, gossip.key, token.key and each pod's POD.crt and POD.key. With regionKeys,
# it also needs each pod's POD.region. Create the files with rotunda certs and rotunda keygen. Required.
keysSecret: ""
regionKeys: false
# webSecret names a Secret of type kubernetes.io/tls with the web certificate, which a program such as cert-manager renews.
# If it is empty, the node obtains certificates for config.acme.hosts, or else serves plain HTTP, for use behind a proxy.
webSecret: ""

# control opens the control log's ports. Set it if these nodes are listed in config.log.control. All such releases of a
# namespace that have the same config.gossip.label share one disruption budget, which allows one eviction at a time.
control: false
# config accepts any key of the configuration file, such as gossip.seeds, log.control, limits or oidc. It overrides the
# chart's defaults. Give files by their absolute paths.
config:
  gossip:
    label: rotunda
  tokens:
    guests: false
  recording:
    space: 5 # gigabytes; keep it about 3 below persistence.size, which also holds the control log

# hostPorts sets ports on the machine. The media, cascade, gossip and log ports are the same on the machine and in the pod,
# because nodes advertise them.
hostPorts:
  http: 0 # the port of url; 0 opens no host port, which requires behindProxy

# drainSeconds is how long a terminating pod may take to move its clients to other nodes.
drainSeconds: 120

# After you raise persistence.size, helm upgrade prints the command that expands the volumes. They cannot shrink or
# change their storageClass.
persistence:
  size: 8Gi
  storageClass: ""

resources:
  requests: {cpu: "1", memory: 512Mi}
  limits: {memory: 2Gi}

# edgePool adds autoscaled edges, which this release's permanent nodes admit. keysSecret must then contain
# REGION.issuer, and config.log.control must be set. Each pod needs its own machine with a public address.
edgePool:
  enabled: false
  # tokenSecret names a Secret with a token from rotunda invite --pool, under the key "token".
  tokenSecret: ""
  # url is the template for the nodes' URLs. {ip} is replaced by the machine's IP address with dashes.
  url: ""
  # webSecret names a Secret of type kubernetes.io/tls with a wildcard certificate for url. If it is empty, each node
  # obtains a certificate through ACME.
  webSecret: ""
  minReplicas: 1
  maxReplicas: 10
  targetCPU: 60 # percent of resources.requests.cpu
  # If targetLoad is not 0, the pool also scales on rotunda_load_ratio, in percent. That needs a custom metrics adapter.
  targetLoad: 0
  resources:
    requests: {cpu: "1", memory: 512Mi}
    limits: {memory: 2Gi}
  nodeSelector: {}
  tolerations: []

service:
  type: ClusterIP
  annotations: {}

# podDisruptionBudget applies to the edge pool, and to a release without control nodes.
podDisruptionBudget:
  maxUnavailable: 1

# restore renders a pod that runs rotunda restore on the volume of the stopped pod restore.pod, with the arguments in
# restore.args. Set it only for helm template, as docs/operate/kubernetes.md shows.
restore:
  pod: ""
  args: []

networkPolicy:
  enabled: true
  # scrapers lists the NetworkPolicy peers that may reach the metrics and health port.
  scrapers:
    - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: monitoring}}

monitoring:
  serviceMonitor: false # serviceMonitor and rules need the prometheus-operator CRDs
  # job is the Prometheus job, which identifies the mesh. It must be the same in all releases of a mesh, and differ between meshes.
  # The default is NAMESPACE/LABEL, where LABEL is config.gossip.label.
  job: ""
  # The rules and the dashboards cover all meshes, so enable them in only one release for each Prometheus.
  rules: false
  dashboards: false # creates a ConfigMap for Grafana's dashboard sidecar
  labels: {} # added to all three resources, for label selectors
  interval: 15s

podAnnotations: {}
nodeSelector: {}
tolerations: []
priorityClassName: ""
