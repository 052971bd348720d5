{{- define "lograft.labels" -}}
app.kubernetes.io/name: lograft
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "lograft.metadata" -}}
name: {{ .Release.Name }}
namespace: {{ .Release.Namespace | quote }}
labels: {{- include "lograft.labels" . | nindent 2 }}
{{- end }}

{{/* The DNS names of the pods, separated by commas. */}}
{{- define "lograft.hosts" -}}
{{- $domain := printf "%s.%s.svc.%s" .Release.Name .Release.Namespace .Values.clusterDomain }}
{{- range $index := until (int .Values.nodes) }}
{{- if $index }},{{ end }}{{ $.Release.Name }}-{{ add1 $index }}.{{ $domain }}
{{- end }}
{{- end }}
