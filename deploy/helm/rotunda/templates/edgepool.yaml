{{- if (.Values.edgePool).enabled }}
{{- $pool := .Values.edgePool }}
{{- $name := printf "%s-edge" .Release.Name }}
{{- $joinPort := include "rotunda.joinPort" . }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels: {{- include "rotunda.labels" . | nindent 4 }}
spec:
  # The HorizontalPodAutoscaler sets the number of replicas. Each pod needs its own machine, so an update does not add pods.
  strategy:
    type: RollingUpdate
    rollingUpdate: {maxSurge: 0, maxUnavailable: 1}
  selector:
    matchLabels: {{- include "rotunda.edgeSelector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "rotunda.edgeSelector" . | nindent 8 }}
      annotations:
        checksum/config: {{ include "rotunda.config" . | sha256sum }}
        {{- with .Values.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      {{- include "rotunda.pod" . | nindent 6 }}
      {{- with $pool.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with $pool.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
        - name: node
          image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args:
            - node
            {{- if .Values.host }}
            # A node advertises the source address of this connection, so it must use the public address.
            {{- $addresses := list }}
            {{- range until (int .Values.replicas) }}
            {{- $host := replace "$(POD_NAME)" (printf "%s-%d" $.Release.Name .) $.Values.host | trimAll "[]" }}
            {{- $addresses = append $addresses (printf (ternary "[%s]:%s" "%s:%s" (contains ":" $host)) $host $joinPort) }}
            {{- end }}
            - {{ printf "--join=%s" (join "," $addresses) | quote }}
            {{- else }}
            - --join={{ .Release.Name }}-nodes:{{ $joinPort }}
            {{- end }}
            - --join-token-file=/etc/rotunda/join/token
            - --drain-timeout={{ .Values.drainSeconds }}s
            - --http-listen=:8080
            - --media-listen=:8081
            - --cascade-listen=:7443
            - --gossip-listen=:7946
            - --admin-metrics-listen=:9091
          {{- if .Values.useMachineAddress }}
          env:
            - name: ROTUNDA_HOST
              valueFrom: {fieldRef: {fieldPath: status.hostIP}}
          {{- end }}
          ports:
            - {name: http, containerPort: 8080, hostPort: {{ include "rotunda.urlPort" $pool.url }}, protocol: TCP}
            - {name: media-udp, containerPort: 8081, hostPort: 8081, protocol: UDP}
            - {name: media-tcp, containerPort: 8081, hostPort: 8081, protocol: TCP}
            - {name: cascade, containerPort: 7443, hostPort: 7443, protocol: UDP}
            - {name: gossip-udp, containerPort: 7946, hostPort: 7946, protocol: UDP}
            - {name: gossip-tcp, containerPort: 7946, hostPort: 7946, protocol: TCP}
            - {name: metrics, containerPort: 9091, protocol: TCP}
          # The node opens no port until it has been admitted.
          startupProbe:
            httpGet: {path: /healthz, port: metrics}
            periodSeconds: 2
            failureThreshold: 300
          {{- include "rotunda.container" . | nindent 10 }}
          resources: {{- toYaml $pool.resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/rotunda}
            - {name: join, mountPath: /etc/rotunda/join, readOnly: true}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: data
          emptyDir: {}
        - name: join
          secret: {secretName: {{ $pool.tokenSecret }}, defaultMode: 0440}
        - name: tmp
          emptyDir: {sizeLimit: 64Mi}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: {{ $name }}
  labels: {{- include "rotunda.labels" . | nindent 4 }}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: {{ $name }}}
  minReplicas: {{ $pool.minReplicas }}
  maxReplicas: {{ $pool.maxReplicas }}
  metrics:
    - type: Resource
      resource:
        name: cpu
        target: {type: Utilization, averageUtilization: {{ $pool.targetCPU }}}
    {{- if $pool.targetLoad }}
    - type: Pods
      pods:
        metric: {name: rotunda_load_ratio}
        target: {type: AverageValue, averageValue: {{ mul $pool.targetLoad 10 }}m}
    {{- end }}
  # Remove one node at a time, because its listeners move to the others.
  behavior:
    scaleDown:
      stabilizationWindowSeconds: 600
      policies: [{type: Pods, value: 1, periodSeconds: 120}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels: {{- include "rotunda.labels" . | nindent 4 }}
spec:
  maxUnavailable: {{ .Values.podDisruptionBudget.maxUnavailable }}
  selector:
    matchLabels: {{- include "rotunda.edgeSelector" . | nindent 6 }}
---
# Prometheus discovers the pool's pods through this service.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels:
    {{- include "rotunda.labels" . | nindent 4 }}
    rotunda/endpoints: nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "rotunda.edgeSelector" . | nindent 4 }}
  ports:
    - {name: metrics, port: 9091, targetPort: metrics, protocol: TCP}
{{- if .Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  labels: {{- include "rotunda.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "rotunda.edgeSelector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports:
        - {port: http, protocol: TCP}
        - {port: media-udp, protocol: UDP}
        - {port: media-tcp, protocol: TCP}
        - {port: cascade, protocol: UDP}
        - {port: gossip-udp, protocol: UDP}
        - {port: gossip-tcp, protocol: TCP}
    {{- with .Values.networkPolicy.scrapers }}
    - from: {{- toYaml . | nindent 8 }}
      ports:
        - {port: metrics, protocol: TCP}
    {{- end }}
{{- end }}
{{- end }}
