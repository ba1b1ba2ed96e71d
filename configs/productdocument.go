package configs

// ProductDocument defines a product: a group of APIs that one subscription gives access
// to.
type ProductDocument struct {
	// Unique name of the product. Subscriptions refer to it, and policies read it as
	// context.Product.Id.
	Name string `json:"name" rule:"required,length=256"`
	// Human-readable name of the product. Policies read it as context.Product.Name.
	// Default: the value of name.
	DisplayName string `json:"displayName,omitempty" rule:"free,length=300"`
	// Names of the APIs in the product.
	APIs []string `json:"apis,omitempty" rule:"items=1000"`
	// If false, the product is open: its APIs accept requests without a valid key, and its
	// policies apply to those requests. An API can be in only one open product. Default:
	// true.
	SubscriptionRequired *bool `json:"subscriptionRequired,omitempty"`
	// State that policies read as context.Product.State. As in Azure, it does not affect
	// access. Default: published.
	State string `json:"state,omitempty" rule:"enum=published|notPublished"`
	// Policies for requests with a subscription to this product. They apply between the
	// global policies and those of the API.
	Policies *PoliciesDocument `json:"policies,omitempty"`
}

// KeyParameterNamesDocument names the header and the query parameter that carry a
// subscription key.
type KeyParameterNamesDocument struct {
	// Name of the request header. Default: Ocp-Apim-Subscription-Key.
	Header string `json:"header,omitempty" rule:"length=100"`
	// Name of the query parameter, which is used if the header is absent. Default:
	// subscription-key.
	Query string `json:"query,omitempty" rule:"length=100"`
}
