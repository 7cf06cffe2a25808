{{/* What a permanent node and the pod that restores it share. The environment needs POD_NAME before it. */}}
{{- define "rotunda.env" -}}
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
{{- end }}

{{- define "rotunda.mounts" -}}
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
{{- end }}

{{- define "rotunda.volumes" -}}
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
{{- end }}
