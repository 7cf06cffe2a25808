{{- $config := include "rotunda.config" . | fromYaml }}
{{- $media := include "rotunda.port" (list (dig "media" "listen" "" $config) 8081) | int }}
{{- $cascade := include "rotunda.port" (list (dig "cascade" "listen" "" $config) 7443) | int }}
{{- $gossip := include "rotunda.port" (list (dig "gossip" "listen" "" $config) 7946) | int }}
{{- $http := include "rotunda.port" (list (dig "http" "listen" "" $config) 8080) | int }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "rotunda.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ .Release.Name }}-nodes
  # Start all pods at once, because control nodes become ready only when a majority of them are running.
  podManagementPolicy: Parallel
  updateStrategy: {type: RollingUpdate}
  selector:
    matchLabels: {{- include "rotunda.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "rotunda.labels" . | nindent 8 }}
        {{- if .Values.control }}
        rotunda/voters-of: {{ include "rotunda.mesh" . | quote }}
        {{- end }}
      annotations:
        checksum/config: {{ include "rotunda.config" . | sha256sum }}
        {{- with .Values.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      {{- include "rotunda.pod" . | nindent 6 }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
        - name: node
          image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          # SIGTERM drains the node. The drain ends early if no other node can take its clients.
          args: [node, --config, /etc/rotunda/config/node.yaml, --drain-timeout, {{ .Values.drainSeconds }}s]
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            {{- include "rotunda.env" . | nindent 12 }}
          ports:
            - {name: http, containerPort: {{ $http }}, protocol: TCP{{ with ternary $media .Values.hostPorts.http (eq $http $media) }}, hostPort: {{ . }}{{ end }}}
            - {name: media-udp, containerPort: {{ $media }}, hostPort: {{ $media }}, protocol: UDP}
            {{- if ne $http $media }}
            - {name: media-tcp, containerPort: {{ $media }}, hostPort: {{ $media }}, protocol: TCP}
            {{- end }}
            - {name: cascade, containerPort: {{ $cascade }}, hostPort: {{ $cascade }}, protocol: UDP}
            - {name: gossip-udp, containerPort: {{ $gossip }}, hostPort: {{ $gossip }}, protocol: UDP}
            - {name: gossip-tcp, containerPort: {{ $gossip }}, hostPort: {{ $gossip }}, protocol: TCP}
            {{- if .Values.control }}
            - {name: log-client, containerPort: 2379, hostPort: 2379, protocol: TCP}
            - {name: log-peer, containerPort: 2380, hostPort: 2380, protocol: TCP}
            {{- end }}
            {{- if (.Values.edgePool).enabled }}
            - {name: join, containerPort: {{ include "rotunda.joinPort" . }}, hostPort: {{ include "rotunda.joinPort" . }}, protocol: TCP}
            {{- end }}
            - {name: metrics, containerPort: 9091, protocol: TCP}
          {{- include "rotunda.container" . | nindent 10 }}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts: {{- include "rotunda.mounts" . | nindent 12 }}
      volumes: {{- include "rotunda.volumes" . | nindent 8 }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ . }}
        {{- end }}
        # Kubernetes refuses changes to this template, so an upgrade keeps the installed size. NOTES.txt prints how to expand the volumes.
        {{- $size := include "rotunda.installedClaim" . | fromYaml | dig "resources" "requests" "storage" .Values.persistence.size }}
        resources: {requests: {storage: {{ $size }}}}
