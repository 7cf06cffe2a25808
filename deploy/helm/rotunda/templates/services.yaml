apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "rotunda.labels" . | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector: {{- include "rotunda.selector" . | nindent 4 }}
  ports:
    - {name: http, port: {{ ternary 443 80 (not (empty .Values.webSecret)) }}, targetPort: http, protocol: TCP}
---
# This service gives every pod a DNS name, even before the pod is ready. Prometheus also discovers the pods through it.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-nodes
  labels:
    {{- include "rotunda.labels" . | nindent 4 }}
    rotunda/endpoints: nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "rotunda.selector" . | nindent 4 }}
  ports:
    - {name: metrics, port: 9091, targetPort: metrics, protocol: TCP}
