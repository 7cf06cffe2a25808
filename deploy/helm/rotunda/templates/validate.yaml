{{- /* This template renders nothing. It rejects values with which the pods would be ready but unreachable. */}}
{{- $config := include "rotunda.config" . | fromYaml }}
{{- $several := gt (int .Values.replicas) 1 }}
{{- if and .Values.host $several (not (contains "$(POD_NAME)" .Values.host)) }}
{{- fail "host is the address of one machine, so replicas must be 1 unless host contains $(POD_NAME)" }}
{{- end }}

{{- /* An upgrade skips these checks, so that an existing release keeps working. */}}
{{- if .Release.IsInstall }}
{{- if not (or .Values.host .Values.useMachineAddress) }}
{{- fail "set host to the machine's public address. Without it, a node advertises status.hostIP, which is a private address on most managed clusters. If clients and all other nodes can reach that address, set useMachineAddress to true" }}
{{- end }}
{{- if not .Values.url }}
{{- fail "set url to the address of a node's page, such as https://$(POD_NAME).example.org" }}
{{- end }}
{{- if and $several (not (contains "$(POD_NAME)" .Values.url)) }}
{{- fail "url must contain $(POD_NAME) if there are several replicas, because browsers connect to individual nodes" }}
{{- end }}
{{- if not .Values.behindProxy }}
{{- $http := include "rotunda.port" (list (dig "http" "listen" "" $config) 8080) | int }}
{{- $media := include "rotunda.port" (list (dig "media" "listen" "" $config) 8081) | int }}
{{- $open := ternary $media (int .Values.hostPorts.http) (eq $http $media) }}
{{- $wanted := include "rotunda.urlPort" .Values.url | int }}
{{- if ne $open $wanted }}
{{- fail (printf "nothing would answer at url: set hostPorts.http to %d, or set behindProxy to true if your proxy or load balancer forwards each node's URL to its pod" $wanted) }}
{{- end }}
{{- $tls := or (dig "http" "cert" "" $config) (dig "acme" "hosts" list $config) }}
{{- if and (hasPrefix "https://" .Values.url) (not $tls) }}
{{- fail "url uses https, but the nodes have no certificate: set webSecret or config.acme.hosts, or set behindProxy to true" }}
{{- end }}
{{- if and (hasPrefix "http://" .Values.url) $tls }}
{{- fail "url must use https, because the nodes have a certificate" }}
{{- end }}
{{- end }}
{{- end }}

{{- /* A release that already has several replicas can be upgraded, and NOTES.txt prints a warning. */}}
{{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
{{- if and (include "rotunda.unstableAddresses" .) (or .Release.IsInstall (eq (int (dig "spec" "replicas" 0 $installed)) 1)) }}
{{- fail (include "rotunda.unstableAddressesHelp" . | replace "\n" " ") }}
{{- end }}

{{- /* Kubernetes would refuse this change too, but only after Helm has updated the other resources. */}}
{{- with include "rotunda.installedClaim" . | fromYaml }}
{{- $class := .storageClassName | default "" }}
{{- if ne $class ($.Values.persistence.storageClass | default "") }}
{{- fail (printf "persistence.storageClass must remain %q, because Kubernetes cannot change the class of existing volumes" $class) }}
{{- end }}
{{- end }}

{{- if (.Values.edgePool).enabled }}
{{- with .Values.edgePool }}
{{- if not .tokenSecret }}
{{- fail "set edgePool.tokenSecret to the name of the Secret that will hold the join token" }}
{{- end }}
{{- if not (or (contains "{ip}" .url) (contains "{id}" .url)) }}
{{- fail "set edgePool.url to a template with {ip} or {id}, such as https://{ip}.edge.example.org, because browsers connect to individual nodes" }}
{{- end }}
{{- if and .webSecret (not (hasPrefix "https://" .url)) }}
{{- fail "edgePool.url must use https when edgePool.webSecret is set" }}
{{- end }}
{{- if gt (int .minReplicas) (int .maxReplicas) }}
{{- fail "edgePool.minReplicas is greater than edgePool.maxReplicas" }}
{{- end }}
{{- if not (dig "requests" "cpu" "" .resources) }}
{{- fail "set edgePool.resources.requests.cpu, because the autoscaler measures CPU use relative to it" }}
{{- end }}
{{- end }}
{{- if not (dig "log" "control" list $config) }}
{{- fail "edgePool requires config.log.control, because its nodes cannot use a private control log and get no credentials for an external etcd" }}
{{- end }}
{{- if not (or .Values.host .Values.useMachineAddress) }}
{{- fail "edgePool requires host or useMachineAddress" }}
{{- end }}
{{- end }}
