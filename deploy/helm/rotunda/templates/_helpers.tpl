{{- define "rotunda.selector" -}}
app.kubernetes.io/name: {{ .Chart.Name }}
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{/* The edge pool's pods have their own instance label, so that the selectors of the permanent nodes do not match them. */}}
{{- define "rotunda.edgeSelector" -}}
app.kubernetes.io/name: {{ .Chart.Name }}
app.kubernetes.io/instance: {{ .Release.Name }}-edge
{{- end }}

{{- define "rotunda.labels" -}}
{{ include "rotunda.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version }}
{{- end }}

{{/* Identifies the mesh in names and labels. gossip.label itself may contain any character. */}}
{{- define "rotunda.mesh" -}}
{{- dig "gossip" "label" "" .Values.config | toString | sha256sum | trunc 8 }}
{{- end }}

{{/* The Prometheus job of the mesh. The namespace separates meshes that have kept the default gossip.label. */}}
{{- define "rotunda.job" -}}
{{- .Values.monitoring.job | default (printf "%s/%s" .Release.Namespace (dig "gossip" "label" "" .Values.config | toString)) }}
{{- end }}

{{/* The configuration file: the chart's defaults merged with .Values.config. Per-pod settings come from environment variables. */}}
{{- define "rotunda.config" -}}
{{- $config := dict "region" .Values.region "admin" (dict "metrics_listen" ":9091")
      "gossip" (dict "key_file" "/etc/rotunda/keys/gossip.key")
      "tls" (dict "ca" "/etc/rotunda/keys/ca.crt")
      "tokens" (dict "signing_key" "/etc/rotunda/keys/token.key") }}
{{- if .Values.webSecret }}
{{- $_ := set $config "http" (dict "cert" "/etc/rotunda/web/tls.crt" "key" "/etc/rotunda/web/tls.key") }}
{{- end }}
{{- if (.Values.edgePool).enabled }}
{{- $autoscale := dict "issuers" (list (printf "/etc/rotunda/keys/%s.issuer" .Values.region)) "url" .Values.edgePool.url }}
{{- if .Values.edgePool.webSecret }}
{{- $autoscale = merge $autoscale (dict "cert" "/etc/rotunda/edge-web/tls.crt" "key" "/etc/rotunda/edge-web/tls.key") }}
{{- end }}
{{- $_ := set $config "autoscale" $autoscale }}
{{- end }}
{{- toYaml (mergeOverwrite $config (deepCopy .Values.config)) }}
{{- end }}

{{/* Returns the port of a listen address such as ":8081", or the second argument if the address is not set. */}}
{{- define "rotunda.port" -}}
{{- $address := index . 0 | default "" }}{{ ternary (index . 1) (regexFind "[0-9]+$" (toString $address)) (empty $address) }}
{{- end }}

{{/* Returns the port of a URL without a path. */}}
{{- define "rotunda.urlPort" -}}
{{- regexFind ":[0-9]+$" . | trimPrefix ":" | default (ternary "443" "80" (hasPrefix "https://" .)) }}
{{- end }}

{{- define "rotunda.joinPort" -}}
{{- include "rotunda.port" (list (dig "autoscale" "listen" "" .Values.config) 7444) }}
{{- end }}

{{/* Returns "true" if several pods have fixed addresses that would be wrong once Kubernetes moves a pod to another machine. */}}
{{- define "rotunda.unstableAddresses" -}}
{{- if and (gt (int .Values.replicas) 1) (not .Values.stableAddresses) }}
{{- if or .Values.host .Values.control (and .Values.url (not .Values.behindProxy)) }}true{{ end }}
{{- end }}
{{- end }}

{{- define "rotunda.unstableAddressesHelp" -}}
Kubernetes can move each of several replicas to another machine, while its host, url or control log address still leads to the old one.
Install one release per machine, with replicas: 1 and a nodeSelector. If local volumes keep the pods in place, or DNS follows them, set stableAddresses to true.
{{- end }}

{{/* Returns the spec of the installed StatefulSet's volume claim template as YAML. It is empty before the installation and in helm template. */}}
{{- define "rotunda.installedClaim" -}}
{{- range dig "spec" "volumeClaimTemplates" list (lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name) }}
{{- if eq .metadata.name "data" }}{{ toYaml .spec }}{{ end }}
{{- end }}
{{- end }}

{{/* Returns the number of bytes in a quantity such as 8Gi. */}}
{{- define "rotunda.bytes" -}}
{{- $units := dict "m" 1e-3 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 "Pi" 1125899906842624 }}
{{- $unit := regexFind "[A-Za-z]*$" (toString .) }}
{{- mulf (trimSuffix $unit (toString .)) (get $units $unit | default 1) | int64 }}
{{- end }}

{{/* Returns the names of the claims that are smaller than persistence.size, or will be created smaller, separated by spaces. */}}
{{- define "rotunda.smallClaims" -}}
{{- $wanted := include "rotunda.bytes" .Values.persistence.size | int64 }}
{{- $initial := include "rotunda.installedClaim" . | fromYaml | dig "resources" "requests" "storage" .Values.persistence.size }}
{{- $names := list }}
{{- if lt (include "rotunda.bytes" $initial | int64) $wanted }}
{{- range until (int .Values.replicas) }}
{{- $name := printf "data-%s-%d" $.Release.Name . }}
{{- $size := lookup "v1" "PersistentVolumeClaim" $.Release.Namespace $name | dig "spec" "resources" "requests" "storage" $initial }}
{{- if lt (include "rotunda.bytes" $size | int64) $wanted }}{{ $names = append $names $name }}{{ end }}
{{- end }}
{{- end }}
{{- join " " $names }}
{{- end }}

{{/* The pod settings that permanent and autoscaled nodes share. */}}
{{- define "rotunda.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
# Allow time to drain the node, plus 30 seconds for it to shut down.
terminationGracePeriodSeconds: {{ add .Values.drainSeconds 30 }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ . }}
{{- end }}
{{- with .Values.imagePullSecrets }}
imagePullSecrets: {{- toYaml . | nindent 8 }}
{{- end }}
securityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
affinity:
  podAntiAffinity:
    requiredDuringSchedulingIgnoredDuringExecution:
      - topologyKey: kubernetes.io/hostname
        labelSelector:
          matchLabels: {app.kubernetes.io/name: {{ .Chart.Name }}}
{{- end }}

{{/* The container settings that permanent and autoscaled nodes share. */}}
{{- define "rotunda.container" -}}
# A node can be live for minutes before it is ready, while it waits for the control log.
livenessProbe:
  httpGet: {path: /healthz, port: metrics}
  periodSeconds: 10
  timeoutSeconds: 5
  failureThreshold: 6
readinessProbe:
  httpGet: {path: /readyz, port: metrics}
  periodSeconds: 2
  timeoutSeconds: 3
  failureThreshold: 5
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}
