{{/* These templates read the installed objects. Under `helm template`, there are none. */}}

{{/* Not empty if Helm manages the given object with server-side apply. */}}
{{- define "meridian.serverSide" -}}
{{- range .metadata.managedFields }}
  {{- if and (hasPrefix "helm" .manager) (eq .operation "Apply") }}true{{ end }}
{{- end }}
{{- end }}

{{/*
A client-side patch identifies a Service's ports by number alone. If TCP and UDP share a
number, adding or removing one of them silently loses a port, so this template refuses
such an upgrade. Takes root, name and ports.
It cannot check `kubectl apply`, or the first upgrade with --server-side=false.
*/}}
{{- define "meridian.checkPortChange" -}}
{{- $name := print (include "meridian.name" .root) "-" .name }}
{{- $namespace := .root.Release.Namespace }}
{{- $installed := and .root.Release.IsUpgrade (lookup "v1" "Service" $namespace $name) }}
{{- if and $installed (not (include "meridian.serverSide" $installed)) }}
  {{- range $port := .ports }}
    {{- $before := 0 }}
    {{- $after := 0 }}
    {{- range $installed.spec.ports }}{{ if eq (int .port) (int $port.port) }}{{ $before = add1 $before }}{{ end }}{{ end }}
    {{- range $.ports }}{{ if eq (int .port) (int $port.port) }}{{ $after = add1 $after }}{{ end }}{{ end }}
    {{- if and (ne $before $after) (gt (max $before $after) 1) }}
      {{- fail (printf "a client-side upgrade cannot change the protocols of port %v in Service %s; run `kubectl -n %s delete service %s`, which interrupts its traffic, and repeat the upgrade" $port.port $name $namespace $name) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- end }}

{{/*
The gateways' replica count, or nothing if it is left to a scaler. Removing the field from
the manifest resets it to 1, so after a change of scaledBy the installed count is repeated.
With server-side apply, that ends once a scaler has taken over the field.
*/}}
{{- define "meridian.gatewayReplicas" -}}
{{- if eq .Values.gateway.scaledBy "helm" }}
  {{- .Values.gateway.replicas }}
{{- else if .Release.IsUpgrade }}
  {{- with lookup "apps/v1" "Deployment" .Release.Namespace (print (include "meridian.name" .) "-gateway") }}
    {{- $repeat := and (dig "metadata" "annotations" "meridian/replicas-in-manifest" "" .) (not (include "meridian.serverSide" .)) }}
    {{- range .metadata.managedFields }}
      {{- if and (hasPrefix "helm" .manager) (hasKey (dig "fieldsV1" "f:spec" dict .) "f:replicas") }}{{ $repeat = true }}{{ end }}
    {{- end }}
    {{- if $repeat }}{{ .spec.replicas }}{{ end }}
  {{- end }}
{{- end }}
{{- end }}
