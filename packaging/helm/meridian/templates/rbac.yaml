{{- /* Binds a Role to a component's service account. Takes the Role's metadata arguments. */}}
{{- define "meridian.roleBinding" -}}
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
{{ include "meridian.metadata" . }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ include "meridian.name" .root }}-{{ .name }}}
subjects:
  - kind: ServiceAccount
    name: {{ include "meridian.name" .root }}-{{ .component }}
    namespace: {{ quote .root.Release.Namespace }}
{{- end }}

{{- if and .Values.rbac.create .Values.gateway.enabled }}
{{- range prepend .Values.rbac.backendNamespaces .Release.Namespace | uniq }}
{{- /* The name includes the release's namespace, because releases may share a backend namespace. */}}
{{- $role := dict "root" $ "component" "gateway" "name" (print "discovery-" $.Release.Namespace) "namespace" . }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
{{ include "meridian.metadata" $role }}
rules:
  - {apiGroups: [""], resources: [services], verbs: [get, list, watch]}
  - {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [get, list, watch]}
---
{{ include "meridian.roleBinding" $role }}
{{- end }}

{{- if eq .Values.gateway.scaledBy "meridian" }}
{{- $role := dict "root" . "component" "core" "name" "scaling" }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
{{ include "meridian.metadata" $role }}
rules:
  - apiGroups: [apps]
    resources: [deployments/scale]
    resourceNames: [{{ include "meridian.name" . }}-gateway]
    verbs: [get, patch]
---
{{ include "meridian.roleBinding" $role }}
{{- end }}
{{- end }}
