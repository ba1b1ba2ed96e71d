{{/* Prefix of all resource names. */}}
{{- define "meridian.name" -}}
{{ .Values.fullnameOverride | default .Release.Name }}
{{- end }}

{{/* Prefix of node names. Pod names alone would be the same in every region. */}}
{{- define "meridian.locationID" -}}
{{ regexReplaceAll "[^a-z0-9]" (lower .Values.location) "" }}
{{- end }}

{{/* Takes root, and optionally a component. */}}
{{- define "meridian.selector" -}}
app.kubernetes.io/name: meridian
app.kubernetes.io/instance: {{ quote .root.Release.Name }}
{{- with .component }}
app.kubernetes.io/component: {{ . }}
{{- end }}
{{- end }}

{{/* Takes root and component, and optionally name, namespace, labels and annotations. */}}
{{- define "meridian.metadata" -}}
{{- $labels := include "meridian.selector" . | fromYaml }}
{{- $_ := set $labels "app.kubernetes.io/managed-by" .root.Release.Service }}
{{- $_ := set $labels "helm.sh/chart" (print "meridian-" .root.Chart.Version | replace "+" "_") -}}
metadata:
  name: {{ print (include "meridian.name" .root) "-" (.name | default .component) | quote }}
  namespace: {{ .namespace | default .root.Release.Namespace | quote }}
  labels: {{- merge $labels (.labels | default dict) | toYaml | nindent 4 }}
  {{- with .annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end }}

{{/* ConfigMap key for a path in plan.files. Keys cannot contain slashes. */}}
{{- define "meridian.fileKey" -}}
{{ sha256sum . | trunc 8 }}-{{ base . }}
{{- end }}
