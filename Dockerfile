# The image contains the binary, the CA certificates and two writable directories. It has
# no shell, and runs as an unprivileged user. `make package` builds the same image without
# this file, so repeat changes in packaging/package and internal/tools/ociimage.
#
#   docker build --build-arg VERSION=$(packaging/version) -t meridian .
FROM golang:1.27.5 AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
ARG VERSION
ARG PGO=packaging/meridian.pgo
RUN CGO_ENABLED=0 go build -trimpath -buildvcs=false -gcflags=all=-dwarf=false -pgo="$PGO" \
    -ldflags "-s -w -buildid= ${VERSION:+-X main.version=$VERSION}" -o /out/meridian ./cmd/meridian
RUN mkdir -p /out/var/lib/meridian /out/run/meridian /out/etc/meridian

FROM scratch
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/ca-certificates.crt
COPY --from=build /out/etc/meridian /etc/meridian
COPY --from=build --chown=65532:65532 /out/var/lib/meridian /var/lib/meridian
COPY --from=build --chown=65532:65532 /out/run/meridian /run/meridian
COPY --from=build /out/meridian /usr/bin/meridian
COPY LICENSE NOTICE THIRD_PARTY_NOTICES /usr/share/doc/meridian/
LABEL org.opencontainers.image.title="Meridian" \
      org.opencontainers.image.description="DNS-based global traffic manager" \
      org.opencontainers.image.licenses="Apache-2.0"
# The user is numeric so that an orchestrator can verify that it is not root. Binding port
# 53 requires net.ipv4.ip_unprivileged_port_start to be 53 or less. Docker sets that by
# default, and compose.yaml sets it explicitly.
USER 65532:65532
VOLUME /var/lib/meridian
EXPOSE 53/udp 53/tcp
# Check only readiness, because a failed endpoint is no reason to replace a name server.
HEALTHCHECK --interval=10s --timeout=3s --start-period=10s --retries=3 \
    CMD ["/usr/bin/meridian", "status", "--ready"]
ENTRYPOINT ["/usr/bin/meridian"]
CMD ["serve", "-c", "/etc/meridian/node.yaml"]
