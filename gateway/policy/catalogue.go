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
		variableKind(), backendKind(), forwardKind(), rewriteKind(), queryKind(),
		headerKind(), bodyKind(), methodKind(), statusKind(),
		rateKind(), rateByKeyKind(), corsKind(), addressKind(), presenceKind(), basicKind(),
		mockKind(), replaceKind(), outerKind(),
	}
}

// substitute is what to write instead of elements of API Management that are
// not in the catalogue.
type substitute struct{ elements, instead string }

// substituteFor returns what to write instead of an element of API Management;
// false if it has no such element.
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
		{
			"validate-jwt validate-azure-ad-token",
			"no signature of a token is checked here: have the backend check it, or a front end; AsJwt reads the claims of a token that is trusted, for <choose> and <set-header>",
		},
		{"validate-client-certificate", "the gateway asks for no client certificates: have a proxy before it check them"},
		{"authentication-certificate", "no certificate is shown to backends: give the backend credentials in the service document"},
		{"authentication-managed-identity get-authorization-context", "there is nobody to ask for a token: give the backend credentials in the service document, with the token as a secret"},
		{"cross-domain jsonp", "leave it out: no browser of today needs it"},
		{"quota quota-by-key", "no count lasts longer than 300 s: write <rate-limit-by-key>"},
		{"limit-concurrency", "write <rate-limit-by-key>, which bounds the calls of a time"},
		{
			"llm-token-limit azure-openai-token-limit llm-emit-token-metric azure-openai-emit-token-metric llm-content-safety",
			"no tokens of language models are counted and no prompts are read here: write <rate-limit-by-key>, which counts calls",
		},
		{
			"send-request send-one-way-request invoke-request wait",
			"a policy calls nobody but the request's backend: have the backend make the call, or put what it would answer into a named value",
		},
		{
			"cache-lookup cache-store llm-semantic-cache-lookup llm-semantic-cache-store azure-openai-semantic-cache-lookup azure-openai-semantic-cache-store set-edge-cache",
			"no answer is kept here: leave it out, and each request is answered by the backend; a cache in front of the gateway can keep answers",
		},
		{
			"cache-lookup-value cache-store-value cache-remove-value",
			"no value outlives its request here: write <set-variable>, which makes it for each request",
		},
		{"proxy", "write proxy at the backend in the service document"},
		{"log-to-eventhub", "write <trace>, or gateway.accessLog in the node file, which logs every request"},
		{"emit-metric trace-metric", "leave it out: the gateway's own metrics count the requests of each API and backend"},
		{
			"publish-event publish-to-dapr invoke-dapr-binding publish-to-service-bus send-service-bus-message",
			"a policy sends no messages: have the backend send them",
		},
		{
			"http-data-source sql-data-source cosmosdb-data-source set-graphql-resolver validate-graphql-request",
			"nothing is resolved for GraphQL here: have a backend answer the queries",
		},
		{"redirect-content-urls", "write <find-and-replace> in <outbound>"},
		{"json-to-xml xml-to-json xsl-transform", "no XML is read here: have the backend answer in the form that clients want"},
		{
			"validate-content validate-headers validate-parameters validate-odata-request validate-status-code",
			"nothing is compared with a schema here: write <choose> with a condition on what matters, and <return-response> in it",
		},
	}
}
