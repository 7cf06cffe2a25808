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
      labels: {{- include "rotunda.labels" . | nindent 8 }}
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
            - name: ROTUNDA_ID
              value: $(POD_NAME)
            - name: ROTUNDA_HOST
              {{- if .Values.host }}
              value: {{ .Values.host | quote }}
              {{- else }}
              valueFrom: {fieldRef: {fieldPath: status.hostIP}}
              {{- end }}
            {{- with .Values.url }}
            - name: ROTUNDA_HTTP_URL
              value: {{ . | quote }}
            {{- end }}
            - name: ROTUNDA_TLS_CERT
              value: /etc/rotunda/keys/$(POD_NAME).crt
            - name: ROTUNDA_TLS_KEY
              value: /etc/rotunda/keys/$(POD_NAME).key
            {{- if .Values.regionKeys }}
            - name: ROTUNDA_TLS_REGION
              value: /etc/rotunda/keys/$(POD_NAME).region
            {{- end }}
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
          volumeMounts:
            - {name: data, mountPath: /var/lib/rotunda}
            - {name: config, mountPath: /etc/rotunda/config, readOnly: true}
            - {name: config, mountPath: /etc/rotunda/node.yaml, subPath: node.yaml, readOnly: true} # where the operator's commands look for it
            - {name: keys, mountPath: /etc/rotunda/keys, readOnly: true}
            {{- if .Values.webSecret }}
            - {name: web, mountPath: /etc/rotunda/web, readOnly: true}
            {{- end }}
            {{- if and (.Values.edgePool).enabled .Values.edgePool.webSecret }}
            - {name: edge-web, mountPath: /etc/rotunda/edge-web, readOnly: true}
            {{- end }}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: config
          configMap: {name: {{ .Release.Name }}}
        - name: keys
          secret: {secretName: {{ .Values.keysSecret }}, defaultMode: 0440}
        {{- if .Values.webSecret }}
        - name: web
          secret: {secretName: {{ .Values.webSecret }}, defaultMode: 0440}
        {{- end }}
        {{- if and (.Values.edgePool).enabled .Values.edgePool.webSecret }}
        - name: edge-web
          secret: {secretName: {{ .Values.edgePool.webSecret }}, defaultMode: 0440}
        {{- end }}
        - name: tmp
          emptyDir: {sizeLimit: 64Mi}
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
