{{/* Ports of every pod. The headless Service NAME-nodes has them too, for the release's pods and Prometheus. */}}
{{- define "meridian.ports.node" -}}
- {name: cluster, port: 7946, protocol: TCP}
- {name: gossip, port: 7946, protocol: UDP}
- {name: peer, port: 7947, protocol: TCP}
- {name: admin, port: 8053, protocol: TCP}
{{- with .Values.admin.metricsPort }}
- {name: metrics, port: {{ . }}, protocol: TCP}
{{- end }}
{{- end }}

{{- define "meridian.ports.core" -}}
- {name: dns-tcp, port: {{ .Values.dns.port }}, protocol: TCP}
- {name: dns-udp, port: {{ .Values.dns.port }}, protocol: UDP}
{{- end }}

{{- define "meridian.ports.gateway" -}}
- {name: http, port: {{ .Values.gateway.httpPort }}, protocol: TCP}
{{- if .Values.gateway.tls.enabled }}
- {name: https, port: {{ .Values.gateway.tls.port }}, protocol: TCP}
{{- end }}
{{- range .Values.gateway.listeners }}
- {name: {{ quote .name }}, port: {{ .port }}, protocol: {{ .protocol | default "TCP" }}}
{{- end }}
{{- end }}
