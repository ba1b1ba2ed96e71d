module meridian

go 1.27.0

godebug x509negativeserial=1 // some appliances have such certificates, and other TLS clients accept them

require (
	github.com/agnivade/levenshtein v1.2.2 // spelling suggestions
	github.com/andybalholm/brotli v1.4.0 // decodes br bodies for policies
	github.com/chromedp/cdproto v0.162.8 // tests: Chrome DevTools Protocol types
	github.com/chromedp/chromedp v0.25.0 // tests: controls the browser that tests the dashboard
	github.com/coreos/go-systemd/v22 v22.8.0 // notifies systemd of the node's state
	github.com/danielgtaylor/huma/v2 v2.42.0 // the admin API, with OpenAPI 3.1 made from Go types
	github.com/dnstap/golang-dnstap v0.4.0 // the messages of the query log
	github.com/dustin/go-humanize v1.1.0 // reads sizes such as 10MiB
	github.com/farsightsec/golang-framestream v0.3.0 // the framing of the query log
	github.com/getkin/kin-openapi v0.154.0 // tests: validates requests and responses against openapi.json
	github.com/go-jose/go-jose/v4 v4.1.9 // verifies and decrypts JSON Web Tokens
	github.com/go-logr/logr v1.4.4 // passes the messages of the OpenTelemetry SDK to our log
	github.com/gomodule/redigo v1.9.3 // the Redis client for the external cache
	github.com/google/go-cmp v0.7.0 // tests: compares values
	github.com/google/renameio/v2 v2.0.2 // replaces files atomically
	github.com/hashicorp/go-msgpack/v2 v2.1.5 // validates gossip messages before memberlist decodes them
	github.com/hashicorp/golang-lru/v2 v2.0.7 // maps that evict the least recently used entry
	github.com/hashicorp/memberlist v0.7.0 // gossip (SWIM with Lifeguard), wrapped by package cluster
	github.com/jmespath/go-jmespath v0.4.0 // evaluates the --query flag
	github.com/klauspost/compress v1.21.1 // compresses responses, and decodes zstd bodies for policies
	github.com/maxmind/mmdbwriter v1.2.0 // tests: writes .mmdb files
	github.com/maypok86/otter/v2 v2.4.0 // the in-memory cache for responses and values
	github.com/mholt/acmez/v3 v3.2.0 // the ACME client
	github.com/miekg/dns v1.1.76 // parses zone files and DNS messages; the name server has its own encoder
	github.com/oschwald/maxminddb-golang/v2 v2.10.1 // reads .mmdb files
	github.com/osteele/liquid v1.9.2 // Liquid templates in set-body
	github.com/pires/go-proxyproto v0.16.0 // reads and writes PROXY protocol headers
	github.com/prometheus/client_golang v1.25.0 // metrics
	github.com/prometheus/client_model v0.6.3 // reads our own metrics, for reports and tests
	github.com/prometheus/procfs v0.23.0 // reads /proc
	github.com/rogpeppe/go-internal v1.16.0 // text diffs, and testscript and txtar for tests
	github.com/santhosh-tekuri/jsonschema/v6 v6.0.3 // tests: validates documents against the published JSON Schemas
	github.com/spf13/cobra v1.10.2 // commands, flags, completion, manual pages
	github.com/spf13/pflag v1.1.0 // lists flags for help texts and spelling suggestions
	go.etcd.io/bbolt v1.5.1 // stores tables that are too large to rewrite on every change
	go.etcd.io/raft/v3 v3.7.0 // agrees on the active locations of profiles with singleActive
	go.opentelemetry.io/otel v1.48.0 // the attributes of spans, and W3C Trace Context
	go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracegrpc v1.48.0 // exports spans over gRPC
	go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp v1.48.0 // exports spans over HTTP
	go.opentelemetry.io/otel/sdk v1.48.0 // samples and batches spans
	go.opentelemetry.io/otel/trace v1.48.0 // the OpenTelemetry tracing API
	go.opentelemetry.io/proto/otlp v1.11.0 // tests: the messages and the gRPC service of an OTLP receiver
	go.uber.org/goleak v1.3.0 // tests: detects leaked goroutines
	go.yaml.in/yaml/v4 v4.0.0 // parses YAML, with line and column numbers for errors
	golang.org/x/crypto v0.62.0 // encrypts secrets with XChaCha20-Poly1305
	golang.org/x/net v0.65.0 // HTTP header validation and Punycode
	golang.org/x/oauth2 v0.38.0 // the OAuth flows of single sign-on
	golang.org/x/sync v0.25.0 // errgroup, for goroutines that are cancelled together
	golang.org/x/sys v0.51.0 // socket options, file locks
	golang.org/x/text v0.45.0 // text encodings, Unicode normalization and character widths
	golang.org/x/time v0.16.0 // the rate limits of the admin API and of zone compare
	google.golang.org/grpc v1.86.0 // tests: a standard gRPC client and server, and the interoperability test cases
	google.golang.org/protobuf v1.36.12 // the wire format of gRPC health checks, of the query log and of Raft
	k8s.io/client-go v0.38.0 // loads Kubernetes credentials, and runs credential plugins
	pgregory.net/rapid v1.3.0 // tests: property-based testing
	software.sslmate.com/src/go-pkcs12 v0.8.0 // reads client certificates in PKCS #12 (PFX) files
)

require (
	cloud.google.com/go/compute/metadata v0.10.0 // indirect
	github.com/beorn7/perks v1.0.1 // indirect
	github.com/cenkalti/backoff/v7 v7.0.3 // indirect
	github.com/cespare/xxhash/v2 v2.3.0 // indirect
	github.com/cncf/xds/go v0.0.0-20260202195803-dba9d589def2 // indirect
	github.com/cpuguy83/go-md2man/v2 v2.0.6 // indirect
	github.com/davecgh/go-spew v1.1.2-0.20180830191138-d8f796af33cc // indirect
	github.com/envoyproxy/protoc-gen-validate v1.3.3 // indirect
	github.com/fxamacker/cbor/v2 v2.10.0 // indirect
	github.com/go-json-experiment/json v0.0.0-20260213210345-44df1a37e875 // indirect
	github.com/go-logr/stdr v1.2.2 // indirect
	github.com/go-openapi/jsonpointer v1.0.2 // indirect
	github.com/google/btree v1.1.3 // indirect
	github.com/google/uuid v1.6.0 // indirect
	github.com/grpc-ecosystem/grpc-gateway/v2 v2.34.0 // indirect
	github.com/hashicorp/errwrap v1.1.0 // indirect
	github.com/hashicorp/go-immutable-radix v1.3.1 // indirect
	github.com/hashicorp/go-metrics v0.7.0 // indirect
	github.com/hashicorp/go-multierror v1.1.1 // indirect
	github.com/hashicorp/go-sockaddr v1.0.7 // indirect
	github.com/hashicorp/golang-lru v1.0.2 // indirect
	github.com/inconshreveable/mousetrap v1.1.0 // indirect
	github.com/kr/text v0.2.0 // indirect
	github.com/kylelemons/godebug v1.1.0 // indirect
	github.com/munnerz/goautoneg v0.0.0-20191010083416-a7dc8b61c822 // indirect
	github.com/osteele/tuesday v1.1.1 // indirect
	github.com/prometheus/common v0.72.0 // indirect
	github.com/russross/blackfriday/v2 v2.1.0 // indirect
	github.com/sean-/seed v0.0.0-20170313163322-e2103e2c3529 // indirect
	github.com/x448/float16 v0.8.4 // indirect
	go.opentelemetry.io/auto/sdk v1.2.2 // indirect
	go.opentelemetry.io/otel/exporters/otlp/otlptrace v1.48.0 // indirect
	go.opentelemetry.io/otel/log v1.48.0 // indirect
	go.opentelemetry.io/otel/metric v1.48.0 // indirect
	go.yaml.in/yaml/v2 v2.4.4 // indirect
	go.yaml.in/yaml/v3 v3.0.6 // indirect
	go4.org/netipx v0.0.0-20231129151722-fdeea329fbba // indirect
	golang.org/x/term v0.49.0 // indirect
	golang.org/x/tools v0.54.0 // indirect
	google.golang.org/genproto/googleapis/api v0.0.0-20261202194610-22e8acf14972 // indirect
	google.golang.org/genproto/googleapis/rpc v0.0.0-20261202194610-22e8acf14972 // indirect
	gopkg.in/inf.v0 v0.9.1 // indirect
	gopkg.in/yaml.v2 v2.4.0 // indirect
	k8s.io/apimachinery v0.38.0 // indirect
	k8s.io/klog/v2 v2.140.0 // indirect
	k8s.io/utils v0.0.0-20260626114624-be93311217bd // indirect
	sigs.k8s.io/json v0.0.0-20250730193827-2d320260d730 // indirect
	sigs.k8s.io/randfill v1.0.0 // indirect
	sigs.k8s.io/structured-merge-diff/v7 v7.0.1 // indirect
	sigs.k8s.io/yaml v1.6.0 // indirect
)
