package api

// APIs lists the APIs that gateways serve.
type APIs struct {
	APIs List[API] `json:"apis" nullable:"false" doc:"The APIs of the active plan, in plan order"`
}

// API is a set of operations under one path, with its backend and its policies.
type API struct {
	Name        string              `json:"name" example:"orders"`
	DisplayName string              `json:"displayName" example:"Orders"`
	Path        string              `json:"path" doc:"Path prefix of the requests that the API handles" example:"/orders"`
	Hosts       List[string]        `json:"hosts" nullable:"false" doc:"Host names that the API accepts. Empty if it accepts every host"`
	Protocols   List[string]        `json:"protocols" nullable:"false" doc:"Protocols that the API accepts. Empty if it accepts every protocol"`
	Backend     string              `json:"backend,omitempty" doc:"Backend or pool that receives the requests, unless a policy selects another. If neither backend nor serviceUrl is set, the default is gateway.backend in the node file"`
	ServiceURL  string              `json:"serviceUrl,omitempty" doc:"URL that receives the requests, if the API has no backend"`
	RedirectTo  string              `json:"redirectTo,omitempty" doc:"URL that all requests are redirected to, if the API has redirect instead of a backend"`
	PoolMembers List[string]        `json:"poolMembers" nullable:"false" doc:"Backends in the pool, if backend is a pool"`
	Policies    List[PolicyElement] `json:"policies" nullable:"false" doc:"Policy elements that apply to the API, including inherited ones, in execution order"`
	Operations  List[APIOperation]  `json:"operations" nullable:"false" doc:"Routes of the API. Empty if it accepts every method and path"`

	SubscriptionRequired bool         `json:"subscriptionRequired,omitempty" doc:"Whether requests without a valid subscription key are refused"`
	Products             List[string] `json:"products,omitempty" nullable:"false" doc:"Products that contain the API"`
}

// APIOperation is one route of an API.
type APIOperation struct {
	Name        string              `json:"name" example:"get-order"`
	DisplayName string              `json:"displayName" example:"Get an order"`
	Method      string              `json:"method" doc:"HTTP method, or * for every method" example:"GET"`
	URLTemplate string              `json:"urlTemplate" doc:"Path relative to the path of the API" example:"/{id}"`
	OwnPolicies bool                `json:"ownPolicies" doc:"Whether the operation has a policy document. If not, the policies of the API apply"`
	Policies    List[PolicyElement] `json:"policies" nullable:"false" doc:"Policy elements that apply to the operation, including inherited ones, in execution order. Empty unless ownPolicies is true"`
}

// PolicyElement names one element of a policy document. It leaves out attributes and
// text, which may contain secrets.
type PolicyElement struct {
	Section string `json:"section" enum:"inbound,backend,outbound,on-error"`
	Element string `json:"element" example:"set-header"`
	Key     string `json:"key,omitempty" doc:"Key in the service document that the element stands for, if it is not from a policy file" example:"allow"`
	Scope   string `json:"scope" enum:"global,api,operation" doc:"Scope of the document that contains or includes the element"`
	Depth   int    `json:"depth" doc:"Nesting level. A nested element follows its parent, such as choose or retry"`
	File    string `json:"file" example:"policies/orders.xml"`
	Line    int    `json:"line"`
}
