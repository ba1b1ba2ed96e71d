{{- if .Values.gateway.enabled }}
{{- $gateway := dict "root" . "component" "gateway" -}}
apiVersion: apps/v1
kind: Deployment
{{ include "meridian.metadata" $gateway }}
spec:
  {{- if eq .Values.gateway.scaledBy "helm" }}
  replicas: {{ .Values.gateway.replicas }}
  {{- end }}
  minReadySeconds: {{ .Values.loadBalancerDelay }}
  strategy:
    type: RollingUpdate
    rollingUpdate: {maxUnavailable: 0, maxSurge: 25%}
  selector:
    matchLabels: {{- include "meridian.selector" $gateway | nindent 6 }}
  template: {{- include "meridian.pod" $gateway | nindent 4 }}
---
{{ include "meridian.podResources" $gateway }}
{{- end }}
