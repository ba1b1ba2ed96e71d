# Values that enable every optional part of the chart.
ipv6: true
image: {pullSecrets: [pull]}
plan:
  source: file
  maxTTL: 120
  document: "  # {{ .Release.Name }}\nprimaryNode: westus2-meridian-core-0\n\n"
  files: {policies/all.xml: "<policies>{{key}}</policies>\n---\nkind: Pod"}
cluster:
  loadBalancer: us.example.com:17946
  join: ["us.example.com:17946", "[2001:db8::7]:7946"]
  service: {loadBalancerSourceRanges: [198.51.100.0/24], loadBalancerClass: example.com/balancer}
dns:
  separateUDPService: true
  service:
    annotations: {note: "{{ .Release.Name }}\n---\nkind: Pod"}
admin: {tlsSecret: admin-tls}
core:
  storage: {className: fast}
  disruptionBudget: {maxUnavailable: 50%}
  nodeConfig:
    dns: {rateLimit: {enabled: false, responsesPerSecond: 1000000}}
gateway:
  scaledBy: meridian
  advertise: [192.0.2.80]
  tls: {enabled: true, existingSecret: tls}
  listeners: [{name: mqtt, port: 8883}, {name: syslog, port: 514, protocol: UDP}]
  separateUDPService: true
  proxyProtocol: true
  trustedProxies: [10.0.0.0/8]
  nodeConfig:
    gateway: {redirectToHttps: false, limits: {maxConnections: 1000000}}
  env: [{name: EXTRA, value: "1"}]
  volumes: [{name: geo, emptyDir: {}}]
  volumeMounts: [{name: geo, mountPath: /geo}]
  podLabels: {team: edge, app.kubernetes.io/component: other}
  nodeSelector: {pool: edge}
rbac: {backendNamespaces: [shop, edge]}
serviceMonitor: {enabled: true, tokenSecret: metrics}
