{{- $core := dict "root" . "component" "core" -}}
apiVersion: apps/v1
kind: StatefulSet
{{ include "meridian.metadata" $core }}
spec:
  replicas: {{ .Values.core.replicas }}
  serviceName: {{ include "meridian.name" . }}-nodes
  # A pod that cannot start must not block the others. Updates still replace one at a time.
  podManagementPolicy: Parallel
  minReadySeconds: {{ .Values.loadBalancerDelay }}
  selector:
    matchLabels: {{- include "meridian.selector" $core | nindent 6 }}
  template: {{- include "meridian.pod" $core | nindent 4 }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.core.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ quote .Values.core.storage.size }}}
---
{{ include "meridian.podResources" $core }}
{{- with .Values.plan.document }}
---
apiVersion: v1
kind: ConfigMap
{{ include "meridian.metadata" (dict "root" $ "component" "plan") }}
data:
  service.yaml: {{ toJson . }}
  {{- range $path, $text := $.Values.plan.files }}
  {{ include "meridian.fileKey" $path | quote }}: {{ toJson $text }}
  {{- end }}
{{- end }}
