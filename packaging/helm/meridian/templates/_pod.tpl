{{/* The pod template of a component. Takes root and component. */}}
{{- define "meridian.pod" -}}
{{- $v := .root.Values }}
{{- $own := get $v .component }}
{{- $name := include "meridian.name" .root }}
{{- $isGateway := eq .component "gateway" }}
{{- $hasPlan := and (not $isGateway) $v.plan.document }}
{{- $selector := include "meridian.selector" . }}
{{- $secrets := dict "keys" $v.keys.existingSecret }}
{{- with $v.admin.tlsSecret }}{{ $_ := set $secrets "admin-tls" . }}{{ end }}
{{- with and $isGateway $v.gateway.tls.existingSecret }}{{ $_ := set $secrets "tls" . }}{{ end -}}
metadata:
  labels: {{- merge (fromYaml $selector) ($own.podLabels | default dict) | toYaml | nindent 4 }}
  {{- /* The service document has no checksum, because nodes reload it without a restart. */}}
  {{- $checksum := dict "checksum/config" (include "meridian.nodeFile" . | sha256sum) }}
  annotations: {{- merge $checksum ($own.podAnnotations | default dict) | toYaml | nindent 4 }}
spec:
  serviceAccountName: {{ $name }}-{{ .component }}
  automountServiceAccountToken: {{ or $isGateway (and $v.gateway.enabled (eq $v.gateway.scaledBy "meridian")) }}
  enableServiceLinks: false
  {{- /* A node drains for at most five minutes. Then it completes requests and forwarded relays. */}}
  {{- $late := ternary 60 0 $isGateway }}
  {{- $drain := add $v.plan.maxTTL ($own.lateRequestTimeout | default $late) }}
  terminationGracePeriodSeconds: {{ add $v.loadBalancerDelay (min $drain 300) 60 }}
  securityContext: {{- toYaml $v.podSecurityContext | nindent 4 }}
  {{- with $v.image.pullSecrets }}
  imagePullSecrets:
    {{- range . }}
    - name: {{ quote . }}
    {{- end }}
  {{- end }}
  {{- with pick $own "nodeSelector" "tolerations" "affinity" "priorityClassName" "dnsConfig" "dnsPolicy" "topologySpreadConstraints" }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
  {{- if not (hasKey $own "topologySpreadConstraints") }}
  topologySpreadConstraints:
    {{- range list "topology.kubernetes.io/zone" "kubernetes.io/hostname" }}
    - topologyKey: {{ . }}
      maxSkew: 1
      whenUnsatisfiable: ScheduleAnyway
      labelSelector:
        matchLabels: {{- $selector | nindent 10 }}
    {{- end }}
  {{- end }}
  containers:
    - name: meridian
      image: "{{ $v.image.repository }}{{ with $v.image.tag | default (ternary .root.Chart.AppVersion "" (empty $v.image.digest)) }}:{{ . }}{{ end }}{{ with $v.image.digest }}@{{ . }}{{ end }}"
      imagePullPolicy: {{ $v.image.pullPolicy }}
      args: [serve, -c, /etc/meridian/config/node.yaml]
      terminationMessagePolicy: FallbackToLogsOnError
      securityContext: {{- toYaml $v.securityContext | nindent 8 }}
      {{- with pick $own "resources" "envFrom" }}
      {{- toYaml . | nindent 6 }}
      {{- end }}
      env:
        - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
        - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
        {{- with $own.env }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      ports:
        {{- range concat (include (print "meridian.ports." .component) .root | fromYamlArray) (include "meridian.ports.node" .root | fromYamlArray) }}
        - {name: {{ quote .name }}, containerPort: {{ .port }}, protocol: {{ .protocol }}}
        {{- end }}
      readinessProbe:
        {{- if $v.admin.tlsSecret }}
        httpGet: {path: /readyz, port: admin, scheme: HTTPS}
        {{- else }}
        exec: {command: [/usr/bin/meridian, status, --ready]}
        {{- end }}
        periodSeconds: 5
        timeoutSeconds: 5
      livenessProbe:
        {{- if $v.admin.tlsSecret }}
        httpGet: {path: /healthz, port: admin, scheme: HTTPS}
        {{- else }}
        {{- /* The kernel accepts connections for a frozen process, so a TCP probe is not enough. This command succeeds even without a plan. */}}
        exec: {command: [/usr/bin/meridian, nodes]}
        {{- end }}
        periodSeconds: 10
        timeoutSeconds: 5
        failureThreshold: 6
        terminationGracePeriodSeconds: 5  # a frozen process cannot drain
      {{- with $v.loadBalancerDelay }}
      lifecycle:
        preStop: {sleep: {seconds: {{ . }}}}
      {{- end }}
      volumeMounts:
        - {name: data, mountPath: /var/lib/meridian}
        - {name: run, mountPath: /run/meridian}
        - {name: config, mountPath: /etc/meridian/config, readOnly: true}
        {{- if $hasPlan }}
        - {name: plan, mountPath: /etc/meridian/plan, readOnly: true}
        {{- end }}
        {{- range $volume, $_ := $secrets }}
        - {name: {{ $volume }}, mountPath: /etc/meridian/{{ $volume }}, readOnly: true}
        {{- end }}
        {{- with $own.volumeMounts }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumes:
    {{- if $isGateway }}
    - {name: data, emptyDir: {}}
    {{- end }}
    - {name: run, emptyDir: {medium: Memory, sizeLimit: 1Mi}}
    - {name: config, configMap: {name: {{ $name }}-{{ .component }}}}
    {{- if $hasPlan }}
    - name: plan
      configMap:
        name: {{ $name }}-plan
        items:
          - {key: service.yaml, path: service.yaml}
          {{- range $path, $_ := $v.plan.files }}
          - {key: {{ include "meridian.fileKey" $path | quote }}, path: {{ quote $path }}}
          {{- end }}
    {{- end }}
    {{- range $volume, $secret := $secrets }}
    - {name: {{ $volume }}, secret: {secretName: {{ quote $secret }}, defaultMode: 288}}  # 0440
    {{- end }}
    {{- with $own.volumes }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end }}

{{/* The objects that accompany a component's workload. Takes root and component. */}}
{{- define "meridian.podResources" -}}
{{- $own := get .root.Values .component -}}
apiVersion: v1
kind: ConfigMap
{{ include "meridian.metadata" . }}
data: {{- dict "node.yaml" (include "meridian.nodeFile" .) | toYaml | nindent 2 }}
---
apiVersion: v1
kind: ServiceAccount
{{ include "meridian.metadata" (dict "root" .root "component" .component "annotations" $own.serviceAccountAnnotations) }}
{{- if $own.disruptionBudget.enabled }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
{{ include "meridian.metadata" . }}
spec:
  maxUnavailable: {{ toJson $own.disruptionBudget.maxUnavailable }}
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {{- include "meridian.selector" . | nindent 6 }}
{{- end }}
{{- end }}
