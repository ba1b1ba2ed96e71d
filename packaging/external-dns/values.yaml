# Values for ExternalDNS's Helm chart, with Meridian as its provider. See docs/operate/external-dns.md.
# Each release of the chart has one provider, so other zones need a separate release.
# An Ingress whose own host is in Meridian's zone needs no annotations.
image:
  tag: v0.21.0
annotationPrefix: external-dns.alpha.kubernetes.io/  # v0.22 has another default
sources: [ingress, service]
registry: noop  # the names of Meridian's endpoints identify their cluster
policy: sync
interval: 15s
triggerLoopOnEvent: true

provider:
  name: webhook
  webhook:
    # Set these in a second file for each cluster.
    image: {repository: "", tag: ""}
    args: [external-dns]

    env:
      - {name: MERIDIAN_TOKEN_FILE, value: /etc/meridian/token}
    extraVolumeMounts:
      - {name: meridian, mountPath: /etc/meridian, readOnly: true}
    resources:
      requests: {cpu: 10m, memory: 64Mi}
    securityContext:
      allowPrivilegeEscalation: false
      readOnlyRootFilesystem: true
      capabilities: {drop: [ALL]}

extraVolumes:
  - name: meridian
    secret: {secretName: meridian-external-dns}
