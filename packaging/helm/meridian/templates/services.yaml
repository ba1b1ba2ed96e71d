{{- $ports := include "meridian.ports.node" . | fromYamlArray }}
{{- $headless := dict "service" (dict "type" "ClusterIP" "clusterIP" "None") }}
{{- include "meridian.service" (dict "root" . "name" "nodes" "values" $headless "ports" $ports) }}

{{- $ports = include "meridian.ports.core" . | fromYamlArray }}
{{- include "meridian.service" (dict "root" . "name" "dns" "component" "core" "values" .Values.dns "ports" $ports) }}

{{- if .Values.gateway.enabled }}
  {{- $ports = include "meridian.ports.gateway" . | fromYamlArray }}
  {{- include "meridian.service" (dict "root" . "name" "gateway" "component" "gateway" "values" .Values.gateway "ports" $ports) }}
{{- end }}

{{- if .Values.cluster.loadBalancer }}
  {{- $ports = list (dict "name" "cluster" "port" (splitList ":" .Values.cluster.loadBalancer | last) "targetPort" 7946) }}
  {{- include "meridian.service" (dict "root" . "name" "cluster" "values" .Values.cluster "ports" $ports) }}
{{- end }}

{{- if .Values.admin.tlsSecret }}
  {{- $ports = list (dict "name" "admin" "port" 8053) }}
  {{- include "meridian.service" (dict "root" . "name" "admin" "component" "core" "values" .Values.admin "ports" $ports) }}
{{- end }}
