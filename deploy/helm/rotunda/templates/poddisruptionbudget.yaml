apiVersion: policy/v1
kind: PodDisruptionBudget
{{- if .Values.control }}
# The voters of the control log are in several releases, and Kubernetes cannot evict a pod that has two budgets. Every such
# release therefore renders this same object. It is a hook, because Helm lets only one release own an ordinary resource.
metadata:
  name: {{ .Chart.Name }}-voters-{{ include "rotunda.mesh" . }}
  labels:
    app.kubernetes.io/name: {{ .Chart.Name }}
  annotations:
    helm.sh/hook: pre-install,pre-upgrade,pre-rollback
    helm.sh/hook-delete-policy: before-hook-creation
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      rotunda/voters-of: {{ include "rotunda.mesh" . | quote }}
{{- else }}
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "rotunda.labels" . | nindent 4 }}
spec:
  maxUnavailable: {{ .Values.podDisruptionBudget.maxUnavailable }}
  selector:
    matchLabels: {{- include "rotunda.selector" . | nindent 6 }}
{{- end }}
