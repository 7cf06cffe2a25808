{{- with (.Values.restore).pod }}
{{- if not (regexMatch (printf "^%s-[0-9]+$" (regexQuoteMeta $.Release.Name)) .) }}
{{- fail (printf "restore.pod must be a pod of this release, such as %s-0" $.Release.Name) }}
{{- end }}
apiVersion: v1
kind: Pod
metadata:
  name: {{ . }}-restore
  # Services and budgets do not select this pod. The name label keeps the node off the machine while it runs.
  labels:
    app.kubernetes.io/name: {{ $.Chart.Name }}
    app.kubernetes.io/instance: {{ $.Release.Name }}-restore
spec:
  restartPolicy: Never
  {{- include "rotunda.pod" $ | nindent 2 }}
  {{- with $.Values.nodeSelector }}
  nodeSelector: {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with $.Values.tolerations }}
  tolerations: {{- toYaml . | nindent 4 }}
  {{- end }}
  containers:
    - name: restore
      image: "{{ $.Values.image.repository }}:{{ $.Values.image.tag | default $.Chart.AppVersion }}"
      imagePullPolicy: {{ $.Values.image.pullPolicy }}
      args: {{ prepend ($.Values.restore.args | default list) "restore" | toJson }}
      {{- if has "-" ($.Values.restore.args | default list) }}
      stdin: true
      stdinOnce: true
      {{- end }}
      env:
        - name: POD_NAME
          value: {{ . }}
        {{- include "rotunda.env" $ | nindent 8 }}
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: {drop: [ALL]}
      resources: {{- toYaml $.Values.resources | nindent 8 }}
      volumeMounts: {{- include "rotunda.mounts" $ | nindent 8 }}
  volumes:
    - name: data
      persistentVolumeClaim: {claimName: data-{{ . }}}
    {{- include "rotunda.volumes" $ | nindent 4 }}
{{- end }}
