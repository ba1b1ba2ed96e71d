package policy

import (
	"context"
	"slices"
	"strings"
)

// kind describes one element of the catalogue: where it is allowed, what it may
// contain, and how it is compiled.
type kind struct {
	name       string
	in         sections
	attributes []attr
	content    content
	once       bool // allowed once per document
	// compile returns the runner of the element; nil on an error, which it has
	// reported. If the element can affect the choice of a backend, compile also
	// sets c.flow.
	compile func(c *compiler, e *element, t terms) runner
}

// content is what stands between an element's tags.
type content uint8

const (
	nothing  content = iota // no text and no elements
	elements                // elements only
	anything                // checked by compile
)

// runner executes an element.
type runner func(ctx context.Context, r *run) error

// catalogue returns all elements, in the order of the manual.
func catalogue() []kind {
	return []kind{
		chooseKind(), includeKind(), retryKind(), returnKind(), traceKind(),
		variableKind(), backendKind(), forwardKind(),
		sendKind(), oneWayKind(), waitKind(), managedIdentityKind(), eventHubKind(),
		httpCacheKind(), cacheLookupKind(), cacheStoreKind(), cacheLookupValueKind(), cacheStoreValueKind(), cacheRemoveValueKind(),
		rewriteKind(), queryKind(), headerKind(), bodyKind(), methodKind(), statusKind(),
		rateKind(), rateByKeyKind(), quotaKind(), quotaByKeyKind(), concurrencyKind(),
		tokenLimitKind("llm-token-limit"), tokenLimitKind("azure-openai-token-limit"),
		metricKind(), tokenMetricKind("llm-emit-token-metric"), tokenMetricKind("azure-openai-emit-token-metric"),
		corsKind(), addressKind(), presenceKind(), basicKind(),
		backendCertificateKind(), clientCertificateKind(), jwtKind(), entraKind(),
		mockKind(), replaceKind(),
		outerKind(),
	}
}

// substitute suggests an alternative to API Management elements that are not supported.
type substitute struct{ elements, instead string }

// substituteFor returns the alternative to an unsupported element. It returns false if
// API Management has no such element either.
func substituteFor(element string) (string, bool) {
	for _, row := range substitutes() {
		if slices.Contains(strings.Fields(row.elements), element) {
			return row.instead, true
		}
	}
	return "", false
}

// substitutes returns all elements of API Management that are not supported.
func substitutes() []substitute {
	return []substitute{
		{"get-authorization-context", "the gateway has no credential manager; obtain the token with <authentication-managed-identity> or <send-request>"},
		{"cross-domain jsonp", "remove it; current browsers do not need it"},
		{"llm-content-safety", "the gateway does not moderate prompts; use the content filter of the model's provider"},
		{
			"invoke-request",
			"use <send-request>, followed by <return-response>",
		},
		{
			"llm-semantic-cache-lookup llm-semantic-cache-store azure-openai-semantic-cache-lookup azure-openai-semantic-cache-store set-edge-cache",
			"the gateway caches responses only by their exact key; use <http-cache>, <cache-lookup> or <cache-lookup-value>",
		},
		{"proxy", "set proxy on the backend in the service document instead"},
		{"trace-metric", "use <emit-metric> instead"},
		{
			"publish-event publish-to-dapr invoke-dapr-binding publish-to-service-bus send-service-bus-message",
			"a policy cannot publish messages; publish them from the backend",
		},
		{
			"http-data-source sql-data-source cosmosdb-data-source set-graphql-resolver validate-graphql-request",
			"the gateway does not resolve GraphQL queries; forward them to a backend",
		},
		{"redirect-content-urls", "use <find-and-replace> in <outbound>"},
		{"json-to-xml xml-to-json xsl-transform", `convert the body with <set-body template="liquid">`},
		{
			"validate-content validate-headers validate-parameters validate-odata-request validate-status-code",
			"the gateway does not validate against schemas; check the values you need with <choose>, and reject the request with <return-response>",
		},
	}
}
