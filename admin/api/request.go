package api

// RequestQuery describes a request to trace through a gateway.
type RequestQuery struct {
	URL      string       `json:"url" minLength:"1" maxLength:"8192" doc:"URL with the scheme http or https. Its host is used as the Host header" example:"https://contoso.gtm.example.com/suffix/foo"`
	Method   string       `json:"method,omitempty" maxLength:"32" pattern:"^[!#$%&'*+.^_|~0-9A-Za-z-]+$" doc:"HTTP method. The default is GET"`
	Client   string       `json:"client,omitempty" maxLength:"64" doc:"Address of the client. The default is loopback" example:"203.0.113.7"`
	Location string       `json:"location,omitempty" maxLength:"255" doc:"ID or name of the location that receives the request. The default is this node's location" example:"westus2"`
	Headers  List[Header] `json:"headers,omitempty" nullable:"false" maxItems:"64"`
	Body     string       `json:"body,omitempty" maxLength:"65536" doc:"Request body. The default is empty"`
	Explain  bool         `json:"explain,omitempty" doc:"Include every policy step, and the pool members that were not chosen"`
}

// Header is one HTTP request header.
type Header struct {
	Name  string `json:"name" minLength:"1" maxLength:"256" pattern:"^[!#$%&'*+.^_|~0-9A-Za-z-]+$"`
	Value string `json:"value" maxLength:"8192"`
}

// RequestResult is the trace of a request. Tracing does not send or count the request.
type RequestResult struct {
	Node       string           `json:"node" doc:"Name of the node that traced the request"`
	Location   string           `json:"location" doc:"ID of the location that would receive the request"`
	Generation uint64           `json:"generation" doc:"Generation of that gateway's routing state"`
	Method     string           `json:"method"`
	URL        string           `json:"url"`
	Relay      *RequestRelay    `json:"relay,omitempty" doc:"Relay to another location, if this one is disabled. The remaining fields then describe the gateway in that location"`
	API        string           `json:"api,omitempty" doc:"Matching API, if any"`
	APIPath    string           `json:"apiPath,omitempty" example:"/suffix"`
	Operation  string           `json:"operation,omitempty" doc:"Matching operation. Absent if the API has no operations or none matches"`
	Template   string           `json:"template,omitempty" doc:"URL template of the operation" example:"/{id}"`
	Params     List[Header]     `json:"params,omitempty" nullable:"false" doc:"Values of the template's parameters"`
	Plain      bool             `json:"plain" doc:"Whether the policies only forward the request"`
	Policies   List[PolicyStep] `json:"policies,omitempty" nullable:"false" doc:"Steps that the policies would take. Included only with explain"`
	Forwards   List[Forward]    `json:"forwards" nullable:"false" doc:"Requests that would be sent to backends, in order. Retries add more than one"`
	Status     int              `json:"status,omitempty" doc:"Status of a response that the gateway generates. Absent if the backend would respond"`
	Reason     string           `json:"reason,omitempty" doc:"Code for the reason that the gateway generates the response. Absent if a policy generates it"`
	Text       string           `json:"text" doc:"The result as a sentence"`

	Subscription string `json:"subscription,omitempty" doc:"Subscription that the key of the request belongs to"`
	Product      string `json:"product,omitempty" doc:"Product whose policies apply"`
	Residency    string `json:"residency,omitempty" doc:"Residency boundary of the request, as a sentence"`
	Steering     string `json:"steering,omitempty" doc:"Reason that automatic steering may relay the request instead"`
}

// RequestRelay is the destination to which a disabled location relays a request.
type RequestRelay struct {
	To   string `json:"to,omitempty" doc:"ID of the location that the request is relayed to. Absent if there is none and the request is refused"`
	Node string `json:"node,omitempty"`
	Why  string `json:"why"`
}

// PolicyStep is one step of a policy document.
type PolicyStep struct {
	Section string       `json:"section" example:"inbound"`
	Scope   string       `json:"scope" example:"api"`
	Element string       `json:"element" example:"set-backend-service"`
	Path    string       `json:"path,omitempty" doc:"Position of the element in its section" example:"choose[1]/when[2]"`
	File    string       `json:"file,omitempty"`
	Line    int          `json:"line,omitempty"`
	Column  int          `json:"column,omitempty"`
	Depth   int          `json:"depth"`
	Text    string       `json:"text" doc:"Description of the step"`
	Values  List[Header] `json:"values,omitempty" nullable:"false" doc:"Values of the step's expressions"`
}

// Forward is a request to a backend that would be made.
type Forward struct {
	Method     string              `json:"method"`
	URL        string              `json:"url" doc:"URL of the backend request, without the query parameters and credentials that the backend's settings add"`
	Host       string              `json:"host,omitempty"`
	Target     string              `json:"target" doc:"Name of the backend or pool. Empty if a policy set the URL directly"`
	Pool       bool                `json:"pool,omitempty"`
	Members    List[RequestMember] `json:"members,omitempty" nullable:"false" doc:"Pool members in the order in which they would be tried. Without explain, only the chosen one is included"`
	Chosen     string              `json:"chosen,omitempty" doc:"Name of the chosen backend. Absent if none is available"`
	Basis      string              `json:"basis,omitempty" doc:"Reason that the pool prefers the chosen backend to equally preferred ones. Absent for plain round robin" example:"the hash of the client address selects it"`
	Address    string              `json:"address,omitempty" doc:"Address that would be tried first" example:"10.0.0.5:80"`
	RetryAfter float64             `json:"retryAfterSeconds,omitempty" doc:"If no backend is available, the time until the first one will be"`
}

// RequestMember is a backend that was considered, and why it was chosen or not.
type RequestMember struct {
	Backend    string  `json:"backend"`
	Priority   int     `json:"priority"`
	Weight     int     `json:"weight"`
	Rank       int     `json:"rank,omitempty" doc:"Rank of the member's region with prefer: region. Lower is nearer"`
	Why        string  `json:"why" doc:"Reason that the member was or was not chosen: chosen, next, standby, outlier, probesFail, noReadyPods, locationDisabled, locationLost, outsideBoundary, standbyLocation, otherLocation, refused, disabled, or the state of its breaker" example:"open"`
	RetryAfter float64 `json:"retryAfterSeconds,omitempty"`
	Breaker    Breaker `json:"breaker"`
	Pods       []Pod   `json:"pods,omitempty" doc:"Pods that share the traffic, if the backend is a Kubernetes Service"`

	Recent  *AttemptCounts `json:"recent,omitempty" doc:"Attempts in about the last minute"`
	Outlier string         `json:"outlier,omitempty" doc:"Evidence that the member is clearly worse than the equally preferred members"`
}

// Pod is a Kubernetes pod behind a backend.
type Pod struct {
	Name    string `json:"name"`
	Address string `json:"address" example:"10.244.1.7:8080"`
}
