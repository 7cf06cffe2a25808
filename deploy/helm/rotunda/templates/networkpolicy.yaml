{{- if .Values.networkPolicy.enabled }}
# The client and node-to-node ports are open to all, because tokens, DTLS, mutual TLS or the gossip key authenticate
# their traffic. Only scrapers can reach the metrics and health port. Admin commands work only inside the pod (kubectl
# exec). The kubelet's probes come from the pod's own machine, which a NetworkPolicy does not block.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "rotunda.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "rotunda.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports:
        - {port: http, protocol: TCP}
        - {port: media-udp, protocol: UDP}
        {{- if ne (include "rotunda.port" (list (dig "http" "listen" "" .Values.config) 8080)) (include "rotunda.port" (list (dig "media" "listen" "" .Values.config) 8081)) }}
        - {port: media-tcp, protocol: TCP}
        {{- end }}
        - {port: cascade, protocol: UDP}
        - {port: gossip-udp, protocol: UDP}
        - {port: gossip-tcp, protocol: TCP}
        {{- if .Values.control }}
        - {port: log-client, protocol: TCP}
        - {port: log-peer, protocol: TCP}
        {{- end }}
        {{- if (.Values.edgePool).enabled }}
        - {port: join, protocol: TCP}
        {{- end }}
    {{- with .Values.networkPolicy.scrapers }}
    - from: {{- toYaml . | nindent 8 }}
      ports:
        - {port: metrics, protocol: TCP}
    {{- end }}
{{- end }}
