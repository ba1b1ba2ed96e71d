package policy

import (
	"context"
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

// substituteFor returns the alternative to an element of API Management that is not supported. It returns ""
// if API Management has no such element either.
func substituteFor(element string) string {
	switch element {
	case "get-authorization-context":
		return "the gateway has no credential manager; obtain the token with <authentication-managed-identity> or <send-request>"
	case "cross-domain", "jsonp":
		return "remove it; current browsers do not need it"
	case "llm-content-safety":
		return "the gateway does not moderate prompts; use the content filter of the model's provider"
	case "invoke-request":
		return "use <send-request>, followed by <return-response>"
	case "llm-semantic-cache-lookup", "llm-semantic-cache-store", "azure-openai-semantic-cache-lookup",
		"azure-openai-semantic-cache-store", "set-edge-cache":
		return "the gateway caches responses only by their exact key; use <http-cache>, <cache-lookup> or <cache-lookup-value>"
	case "proxy":
		return "set proxy on the backend in the service document instead"
	case "trace-metric":
		return "use <emit-metric> instead"
	case "publish-event", "publish-to-dapr", "invoke-dapr-binding",
		"publish-to-service-bus", "send-service-bus-message":
		return "a policy cannot publish messages; publish them from the backend"
	case "http-data-source", "sql-data-source", "cosmosdb-data-source",
		"set-graphql-resolver", "validate-graphql-request":
		return "the gateway does not resolve GraphQL queries; forward them to a backend"
	case "redirect-content-urls":
		return "use <find-and-replace> in <outbound>"
	case "json-to-xml", "xml-to-json", "xsl-transform":
		return `convert the body with <set-body template="liquid">`
	case "validate-content", "validate-headers", "validate-parameters",
		"validate-odata-request", "validate-status-code":
		return "the gateway does not validate against schemas; check the values you need with <choose>, and reject the request with <return-response>"
	}
	return ""
}
