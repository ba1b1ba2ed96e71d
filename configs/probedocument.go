package configs

// ProbeRequestDocument holds keys that all kinds of health check embed. Older keys are declared in each
// type instead, because their order is part of a plan's hash.
type ProbeRequestDocument struct {
	// Method of HTTP and HTTPS probes. Default: GET.
	Method string `json:"method,omitempty" rule:"enum=GET|HEAD"`
	// Whether HTTP and HTTPS probes ignore malformed headers and do not read the body. Default: false.
	StatusOnly *bool `json:"statusOnly,omitempty"`
	// Greeting that TCP and TLS probes wait for before they send, such as an SMTP banner. Mail servers
	// penalize clients that send early, so match the whole banner. With a greeting, expect sees only later
	// data.
	Greeting *ExpectDocument `json:"greeting,omitempty"`
	// Text that TCP and TLS probes send. No line break is added. It may contain named values as {{name}}.
	Send string `json:"send,omitempty" rule:"free,blank,length=4096"`
	// Bytes to send instead of text, in hexadecimal. Spaces are ignored.
	SendHex string `json:"sendHex,omitempty" rule:"length=8192"`
	// Conditions for the reply to a TCP or TLS probe. Default: connecting is enough.
	Expect *ExpectDocument `json:"expect,omitempty"`
	// Query of a DNS probe. Required for that protocol.
	DNS *DNSProbeDocument `json:"dns,omitempty"`
}

// AdditionalCheckDocument is a further check of the same address. It has the timing of the main
// check, but does not inherit its other keys.
type AdditionalCheckDocument struct {
	// Protocol of the check.
	Protocol string `json:"protocol" rule:"required,probeProtocol"`
	// Port to probe. Required for DNS. Default: the port of the backend or gateway, or else that of the protocol.
	Port int `json:"port,omitempty" rule:"min=1,max=65535"`
	// Path that HTTP and HTTPS probes request. Default: /; for gateways, their status path.
	Path string `json:"path,omitempty" rule:"length=2048"`
	// HTTP status codes that count as success. Default: 200; without a path, 200 to 399, 401, 403 and 404.
	ExpectedStatusCodeRanges []StatusRangeDocument `json:"expectedStatusCodeRanges,omitempty" rule:"items=8"`
	// Conditions that the response body of an HTTP or HTTPS probe must meet.
	ExpectedBody *ExpectedBodyDocument `json:"expectedBody,omitempty"`
	// Service name that gRPC probes ask about. Default: the server as a whole.
	GRPCService string `json:"grpcService,omitempty" rule:"blank,length=512"`
	// Headers to send with each probe.
	CustomHeaders []HeaderDocument `json:"customHeaders,omitempty" rule:"items=8"`
	// Settings of probes that use TLS. Default: for a backend, its own TLS settings.
	TLS ProbeTLSDocument `json:"tls,omitzero"`
	ProbeRequestDocument
}

// ExpectDocument holds the conditions that the first 16 KiB of a greeting or reply must meet. A plain
// string is shorthand for {contains: …}.
type ExpectDocument struct {
	// Text that the data must contain. The comparison is case-sensitive.
	Contains string `json:"contains,omitempty" rule:"free,length=1024"`
	// Bytes that the data must contain, in hexadecimal. Cannot be combined with contains.
	Hex string `json:"hex,omitempty" rule:"length=2048"`
	// Regular expression in RE2 syntax that must match somewhere in the data.
	Regex string `json:"regex,omitempty" rule:"free,length=1024"`
}

func (*ExpectDocument) ShortFor() string { return "contains" }

// DNSProbeDocument is the query of a DNS probe, and the conditions for its response.
type DNSProbeDocument struct {
	// Full name to ask for, or a dot for the root.
	Name string `json:"name" rule:"required,length=253"`
	// Record type to ask for. Default: A.
	Type string `json:"type,omitempty" rule:"enum=A|AAAA|CAA|CNAME|DNSKEY|DS|HTTPS|MX|NAPTR|NS|PTR|SOA|SRV|SVCB|TLSA|TXT"`
	// Transport of the query. After a truncated UDP response, it is repeated over TCP. Default: UDP.
	Transport string `json:"transport,omitempty" rule:"enum=UDP|TCP"`
	// Response codes that count as success, even with an empty answer. Default: NOERROR with at
	// least one answer record.
	ExpectedRcodes []string `json:"expectedRcodes,omitempty" rule:"items=4,enum=NOERROR|NXDOMAIN|REFUSED|SERVFAIL"`
	// Conditions that the data of one answer record must meet, written as in a zone file.
	Expect *ExpectedBodyDocument `json:"expect,omitempty"`
}

// PrimaryCheckDocument finds the location of a database's primary. It changes no health status. A plain
// string is shorthand for a single URL.
type PrimaryCheckDocument struct {
	// HTTP or HTTPS URLs, one for each database server in the location. The check passes if any of them
	// returns status 200. A standby should return 503.
	URLs []string `json:"urls" rule:"required,items=8,length=2048"`
	// Settings for HTTPS URLs.
	TLS ProbeTLSDocument `json:"tls,omitzero"`
	// Headers to send with each probe.
	CustomHeaders []HeaderDocument `json:"customHeaders,omitempty" rule:"items=8"`
	// Conditions that the response body must also meet. If omitted, it must not contain `"role": "replica"`,
	// which Patroni reports until a promotion is complete.
	ExpectedBody *ExpectedBodyDocument `json:"expectedBody,omitempty"`
}

func (*PrimaryCheckDocument) ShortFor() string { return "urls" }
