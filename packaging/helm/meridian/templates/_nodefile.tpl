{{/* The node file of a component, including its nodeConfig. Takes root and component. */}}
{{- define "meridian.nodeFile" -}}
{{- $common := include "meridian.nodeFile.common" .root | fromYaml }}
{{- $own := include (print "meridian.nodeFile." .component) .root | fromYaml }}
{{- mergeOverwrite $common $own (get .root.Values .component).nodeConfig | toYaml }}
{{- end }}

{{- define "meridian.nodeFile.common" -}}
{{- if and (hasKey .Values "edition") (ne (int .Values.edition) 2) }}
{{- fail (printf "edition: %v is not supported: remove this key; see CHANGELOG.md for the defaults that change" .Values.edition) }}
{{- end }}
node:
  name: {{ include "meridian.locationID" . }}-${POD_NAME}
  location: {{ quote .Values.location }}
  # The volume's root belongs to root, so the node creates a private directory in it.
  dataDir: /var/lib/meridian/data
  secretsKeyFile: /etc/meridian/keys/secrets.key
planSource: {{ .Values.plan.source }}
log: {format: json}
admin:
  socket: /run/meridian/admin.sock
  auth: required
  {{- with .Values.admin.metricsPort }}
  metricsListen: ":{{ . }}"
  {{- end }}
  {{- if .Values.admin.tlsSecret }}
  listen: {{ ternary "[::]:8053" "0.0.0.0:8053" .Values.ipv6 | quote }}
  tls: {certificate: /etc/meridian/admin-tls/tls.crt, key: /etc/meridian/admin-tls/tls.key}
  {{- else }}
  listen: 127.0.0.1:8053
  {{- end }}
cluster:
  advertise: {{ ternary "[${POD_IP}]:7946" "${POD_IP}:7946" .Values.ipv6 | quote }}
  keyFile: /etc/meridian/keys/gossip.key
  {{- with .Values.cluster.loadBalancer }}
  loadBalancer: {{ quote . }}
  {{- end }}
  {{- $local := printf "%s-nodes.%s.svc.%s.:7946" (include "meridian.name" .) .Release.Namespace .Values.clusterDomain }}
  join: {{ without (prepend .Values.cluster.join $local) .Values.cluster.loadBalancer | toJson }}
{{- end }}

{{- define "meridian.nodeFile.core" -}}
node:
  roles: [dns, probe, admin]
dns:
  listen: [":{{ .Values.dns.port }}"]
{{- if .Values.plan.document }}
service: /etc/meridian/plan/service.yaml
{{- end }}
{{- if and .Values.gateway.enabled (eq .Values.gateway.scaledBy "meridian") }}
scaling:
  kubernetes: {name: {{ include "meridian.name" . }}-gateway}
{{- end }}
{{- end }}

{{- define "meridian.nodeFile.gateway" -}}
{{- $g := .Values.gateway -}}
node:
  roles: [gateway, admin]
  forgetAfter: 15m
gateway:
  {{- if $g.advertise }}
  advertise: {{ toJson $g.advertise }}
  loadBalanced: true
  {{- else }}
  advertiseService: {{ .Release.Namespace }}/{{ include "meridian.name" . }}-gateway
  {{- end }}
  {{- with $g.trustedProxies }}
  trustedProxies: {{ toJson . }}
  {{- end }}
  {{- with $g.trustedProxyHeaders }}
  trustedProxyHeaders: {{ toJson . }}
  {{- end }}
  {{- with $g.lateRequestTimeout }}
  lateRequestTimeout: {{ . }}s
  {{- end }}
  redirectToHttps: {{ and $g.tls.enabled $g.tls.redirect }}
  listen:
    - address: ":{{ $g.httpPort }}"
      acceptProxyProtocol: {{ $g.proxyProtocol }}
    {{- if $g.tls.enabled }}
    - address: ":{{ $g.tls.port }}"
      acceptProxyProtocol: {{ $g.proxyProtocol }}
      tls: true
      {{- if $g.tls.preferHttp1 }}
      preferHttp1: true
      {{- end }}
      {{- if $g.tls.existingSecret }}
      certificate: /etc/meridian/tls/tls.crt
      key: /etc/meridian/tls/tls.key
      {{- end }}
    {{- end }}
{{- end }}
