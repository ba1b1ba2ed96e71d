package kube

import "encoding/json"

// Query selects objects of one resource in one namespace.
type Query struct {
	Group     string // API group; empty for the core group
	Resource  string // plural name of a resource in version v1
	Namespace string // the default is Login.Namespace
	Fields    string // field selector
	Labels    string // label selector
}

// ServiceQuery selects one Service.
func ServiceQuery(namespace, name string) Query {
	return Query{Resource: "services", Namespace: namespace, Fields: "metadata.name=" + name}
}

// EndpointSliceQuery selects the EndpointSlices of a Service.
func EndpointSliceQuery(namespace, service string) Query {
	return Query{Group: "discovery.k8s.io", Resource: "endpointslices", Namespace: namespace, Labels: "kubernetes.io/service-name=" + service}
}

// Service is a v1 Service.
type Service struct {
	Spec struct {
		Type       string
		IPFamilies []string // the primary family comes first
		Ports      []ServicePort
	}
	Status struct {
		LoadBalancer struct {
			Ingress []struct{ IP, Hostname string }
		}
	}
}

// ServicePort is a port that a Service exposes.
type ServicePort struct {
	Name, Protocol string
	Port           uint16
	TargetPort     TargetPort
}

// TargetPort is a container port, given by either number or name.
type TargetPort struct {
	Number uint16
	Name   string
}

// UnmarshalJSON accepts a number or a string.
func (p *TargetPort) UnmarshalJSON(data []byte) error {
	if len(data) > 0 && data[0] == '"' {
		return json.Unmarshal(data, &p.Name)
	}
	return json.Unmarshal(data, &p.Number)
}

// EndpointSlice is a discovery.k8s.io/v1 EndpointSlice.
type EndpointSlice struct {
	AddressType string // IPv4, IPv6 or FQDN
	Endpoints   []Endpoint
	Ports       []struct {
		Name, Protocol string // the same as in the ServicePort
		Port           int    // the API server does not check its range
	}
}

// Endpoint is an entry of an EndpointSlice, usually a pod.
type Endpoint struct {
	Addresses  []string // only the first one has a defined meaning
	Conditions struct {
		Ready, Serving *bool // nil means true
		Terminating    bool
	}
	TargetRef struct{ Name string }
}
