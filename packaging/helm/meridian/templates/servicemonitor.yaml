{{- $monitor := .Values.serviceMonitor }}
{{- if $monitor.enabled -}}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
{{ include "meridian.metadata" (dict "root" . "component" "metrics" "labels" $monitor.labels) }}
spec:
  jobLabel: app.kubernetes.io/name  # the alerting rules expect job="meridian"
  selector:
    matchLabels: {{- include "meridian.selector" (dict "root" . "component" "nodes") | nindent 6 }}
  endpoints:
    {{- if .Values.admin.metricsPort }}
    - port: metrics
      interval: {{ quote $monitor.interval }}
    {{- else }}
    - port: admin
      scheme: https
      interval: {{ quote $monitor.interval }}
      authorization:
        credentials: {name: {{ quote $monitor.tokenSecret }}, key: token}
      tlsConfig:
        {{- with $monitor.tlsConfig }}
        {{- toYaml . | nindent 8 }}
        {{- else }}
        serverName: {{ include "meridian.name" . }}-admin.{{ .Release.Namespace }}.svc
        ca:
          secret: {name: {{ quote .Values.admin.tlsSecret }}, key: ca.crt}
        {{- end }}
    {{- end }}
      # The operator sets this label to the port's name, which would replace Meridian's own label.
      relabelings: [{action: labeldrop, regex: endpoint}]
{{- end }}
