# Install one release in each region. `meridian init --kubernetes` writes the values
# for all of them, and docs/start/kubernetes.md explains the setup.

# Required. ID or ASCII name of this region's location in the service document.
# A node is named after its location and its pod, as in westus2-meridian-core-0.
location: ""

# Push Meridian's image to your registry, and set the repository. A packaged chart uses
# the tag of its own release by default. The chart in the source tree needs a tag or a
# digest.
image:
  repository: ""
  tag: ""
  digest: ""
  pullPolicy: IfNotPresent
  pullSecrets: []  # names of Secrets

keys:
  # Secret with the entries gossip.key and secrets.key. All regions need the same keys.
  existingSecret: meridian-keys

plan:
  # With api, the document provides only the first plan, and you change it with
  # `meridian plan apply`. With file, you change it with `helm upgrade`, Argo CD or Flux.
  # Commands and team tokens work with both, and their changes are kept.
  # Use the same value in all regions.
  source: api
  # Text of the service document: --set-file plan.document=service.yaml
  # Only the primary's region needs it.
  # You can install the regions in any order, but pods without the document stay unready
  # until they have received the plan.
  document: ""
  # Files that the document refers to, such as policies, by relative path.
  files: {}
  # Largest TTL in the service document, in seconds. It sets the pods' grace period.
  # That period is loadBalancerDelay, plus the time to drain, plus 60 s to complete requests.
  # The time to drain is maxTTL, plus lateRequestTimeout for gateways, and at most 300 s.
  maxTTL: 60

cluster:
  # HOST:PORT at which other regions reach the cluster Service. If it is empty, that
  # Service is not created, and the pods of all regions must reach each other directly.
  loadBalancer: ""
  # The cluster.loadBalancer values of the other regions. This region's is ignored.
  join: []
  # Every `service` section also accepts annotations, labels, loadBalancerIP,
  # loadBalancerClass, loadBalancerSourceRanges, externalTrafficPolicy, externalIPs,
  # sessionAffinity, ipFamilies, ipFamilyPolicy, allocateLoadBalancerNodePorts and
  # publishNotReadyAddresses.
  # The cluster Service includes unready pods, because a new region gets its first plan through it.
  # Afterwards, publishNotReadyAddresses: false deregisters stopping pods sooner.
  service:
    type: LoadBalancer

dns:
  port: 53
  service:
    type: LoadBalancer
    externalTrafficPolicy: Local  # preserves the resolver's address, which routing needs
  # Put UDP in a second Service, for load balancers that cannot mix protocols.
  # Both Services must get the same IP address.
  separateUDPService: false

admin:
  # Secret of type kubernetes.io/tls. If it is set, the admin API and the dashboard get
  # a Service on port 8053. Otherwise use `kubectl exec` or `kubectl port-forward`.
  # Commands that run in a pod need no token.
  tlsSecret: ""
  # Pod port that serves only /metrics, without TLS or a token, such as 9153. 0 disables it.
  # Only the headless Service has this port, so no load balancer exposes it.
  metricsPort: 0
  service:
    type: ClusterIP
    sessionAffinity: ClientIP  # a dashboard session is valid on only one node

# Core nodes answer DNS queries, run health checks and store the state.
# DNSSEC needs no extra values, but core pods must reach the parent zone's name servers on
# port 53. Its keys are stored on their volumes, encrypted with secrets.key, so back up both.
core:
  # After you lower this, run `meridian nodes forget` for each removed pod that `meridian nodes`
  # still lists. If one was the primary, first promote another core node.
  replicas: 2
  storage:
    size: 1Gi
    className: ""  # the cluster's default
  resources:
    requests: {cpu: 100m, memory: 128Mi}
    limits: {memory: 512Mi}
  disruptionBudget: {enabled: true, maxUnavailable: 1}
  # Settings to merge into the node file. A list replaces the chart's list.
  # Pods restart when their node file changes.
  nodeConfig: {}
  # `core` and `gateway` also accept env, envFrom, volumes, volumeMounts, podLabels,
  # podAnnotations, serviceAccountAnnotations, nodeSelector, tolerations, affinity,
  # priorityClassName, dnsConfig, dnsPolicy and topologySpreadConstraints. By default, pods
  # are spread over zones and machines.

# Gateways need no persistent volume. Each pod starts as a new node, and fetches the plan,
# overrides and secrets from the others. Its emptyDir preserves the node's identity if only
# the container restarts. After a pod is deleted, other nodes keep the copies of its audit log.
gateway:
  enabled: true  # false for a region that only runs name servers
  # Owner of the replica count: helm (the replicas value), meridian (`meridian scale`
  # and autoscale rules) or external (such as a HorizontalPodAutoscaler).
  # An upgrade that switches to meridian or external keeps the current count, and a rollback
  # to that revision restores it.
  # Argo CD cannot pass the current count to the chart, so with it the switch resets the count to 1.
  scaledBy: helm
  replicas: 2
  # IP addresses, or one host name, for DNS answers. By default, the gateways read
  # them from the status of their Service.
  advertise: []
  # Seconds for which a stopping gateway may relay requests after the TTL has passed, at
  # most 240. It is added to the pods' grace period. 0 selects the default, which is 60.
  lateRequestTimeout: 0
  httpPort: 80
  tls:
    enabled: false
    port: 443
    # Secret of type kubernetes.io/tls. Without it, the plan's ACME certificates are used.
    existingSecret: ""
    redirect: true  # redirect HTTP to HTTPS
    preferHttp1: false  # negotiate HTTP/1.1 with clients that also offer HTTP/2
  # Ports of the plan's listeners, such as {name: mqtt, port: 8883, protocol: TCP}.
  # The gateways' Service exposes them too, so open them to clients.
  listeners: []
  # Expect the PROXY protocol on the HTTP and TLS ports. Requires trustedProxies.
  proxyProtocol: false
  trustedProxies: []  # networks that the load balancer connects from
  trustedProxyHeaders: []  # headers that it sets; if empty, X-Forwarded-Proto
  service:
    type: LoadBalancer
    externalTrafficPolicy: Local  # preserves the client's address
  separateUDPService: false
  resources:
    requests: {cpu: 250m, memory: 256Mi}
    limits: {memory: 1Gi}
  disruptionBudget: {enabled: true, maxUnavailable: 1}
  nodeConfig: {}

rbac:
  create: true
  # Namespaces of Services that are used as backends, besides the release's own.
  # They must exist before you install the chart.
  backendNamespaces: []

# Requires the Prometheus Operator. It scrapes admin.metricsPort if that is set.
# Otherwise it needs admin.tlsSecret and tokenSecret.
serviceMonitor:
  enabled: false
  # Secret whose entry `token` holds an admin API token with the viewer role.
  tokenSecret: ""
  # A longer interval delays the alert for a lost region.
  interval: 5s
  labels: {}
  # By default, the certificate must be valid for the admin Service (NAME.NAMESPACE.svc),
  # and is verified with the entry ca.crt of admin.tlsSecret. ACME issuers do not supply that
  # entry, so for a certificate from a public CA, set {serverName: NAME} instead.
  tlsConfig: {}

# Seconds for which a terminating pod keeps serving, and for which a new pod must be
# ready before a rollout continues. Load balancers must notice the change in this time.
loadBalancerDelay: 15

ipv6: false  # set to true if the primary address of a pod is an IPv6 address
clusterDomain: cluster.local
fullnameOverride: ""  # prefix of resource names, by default the release name

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  # The default policy would make private files group-writable at every start.
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
  # Pods listen on the same ports as their Services, and can send ICMP probes. The restricted
  # profile allows both.
  sysctls:
    - {name: net.ipv4.ip_unprivileged_port_start, value: "0"}
    - {name: net.ipv4.ping_group_range, value: "0 65535"}

securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
