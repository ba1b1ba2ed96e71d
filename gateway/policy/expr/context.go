package expr

import (
	"net/url"
	"reflect"
	"strings"
	"time"

	"meridian/gateway/membudget"
	"meridian/gateway/mtls"
)

// Context is the object context in expressions. It is built per request; nil
// pointers are null. Policies change Variables, Request and Response in place
// between evaluations; one Context is used by one goroutine at a time.
type Context struct {
	Request      *Request
	Response     *Response
	Unanswered   bool // no request has been sent to a backend yet, so a null Response has the members of an empty 200
	LastError    *LastError
	Variables    map[string]Value
	API          API
	NoAPI        bool // context.Api is null: no API matches the request
	Operation    Operation
	NoOperation  bool // context.Operation is null: none matches the request
	Deployment   Deployment
	Backend      Backend
	Product      *Product
	Subscription *Subscription
	User         *User
	RequestID    string
	Timestamp    time.Time          // when the request arrived
	Now          func() time.Time   // nil: time.Now
	Draw         func() uint64      // nil: math/rand/v2
	Tracing      bool               // context.Tracing
	Trace        func(text string)  // nil: context.Trace does nothing
	Memory       *membudget.Account // is charged for bodies and for what expressions create; nil if there is no limit

	metered bool    // an evaluation is running and is charged to Memory
	scratch int     // bytes that it has reserved
	maxBody int     // size of the largest body that an expression has read
	static  *Static // set only by EvalStatic
}

// The strings of these structs are the properties of the same names; see
// fields.

// API is context.Api. Hosts and operations are no part of it.
type API struct {
	ID, Name, Path, Revision, Version string

	ServiceURL string   `expr:"-"`
	Protocols  []string // none: http and https
	KeyNames   KeyParameterNames
}

// Operation is context.Operation.
type Operation struct{ ID, Name, Method, URLTemplate string }

// Deployment is context.Deployment. Region is the display name ("West US").
type Deployment struct {
	Region, ServiceName, ServiceID, GatewayID string

	InstanceID string `expr:"-"` // context.Deployment.Gateway has it

	MutualTLS *mtls.Config // context.Deployment.Certificates, and the CAs for Verify; may be nil
}

// Backend is context.Backend: the last backend that was called, if any.
type Backend struct {
	ID, Type string

	Region string `expr:"AzureRegion"`
}

// LastError is context.LastError, null outside of on-error.
type LastError struct{ Source, Reason, Message, Scope, Section, Path, PolicyID string }

// fields makes a property of each string of a struct: ID is Id, URLTemplate is
// UrlTemplate, and a tag may set another name.
func fields[T any]() []member {
	var rows []member
	t, words := reflect.TypeFor[T](), strings.NewReplacer("ID", "Id", "URL", "Url")
	for i := range t.NumField() {
		field := t.Field(i)
		name := field.Tag.Get("expr")
		if name == "-" || field.Type.Kind() != reflect.String {
			continue
		}
		if name == "" {
			name = words.Replace(field.Name)
		}
		rows = append(rows, member{name + " string", func(_ *frame, a []Value) Value {
			return Text(reflect.ValueOf(a[0].o).Elem().Field(i).String())
		}})
	}
	return rows
}

// text makes the function of a property that is a string of the object T.
func text[T any](get func(T) string) function {
	return func(_ *frame, a []Value) Value {
		o, _ := a[0].o.(T)
		return Text(get(o))
	}
}

// claimed has the members of context for a request that matches an API or an
// operation.
func claimed(k kind, o any, none bool) Value {
	if none {
		return null()
	}
	return object(k, o)
}

func contextMembers() []member {
	return []member{
		{"Request IRequest", func(f *frame, _ []Value) Value { return pointer(kRequest, f.x.perRequest().Request) }},
		{"Response IResponse", func(f *frame, _ []Value) Value { return pointer(kResponse, f.x.Response) }},
		{"LastError ILastError", func(f *frame, _ []Value) Value { return pointer(kLastError, f.x.LastError) }},
		{"Product IProduct", func(f *frame, _ []Value) Value { return pointer(kProduct, f.x.perConsumer().Product) }},
		{"Subscription ISubscription", func(f *frame, _ []Value) Value { return pointer(kSubscription, f.x.perConsumer().Subscription) }},
		{"User IUser", func(f *frame, _ []Value) Value { return pointer(kUser, f.x.perConsumer().User) }},
		{"Variables IReadOnlyDictionary<string,object>", func(f *frame, _ []Value) Value { return object(kVariables, f.x) }},
		{"Api IApi", func(f *frame, _ []Value) Value { return claimed(kAPI, &f.x.API, f.x.NoAPI) }},
		{"Operation IOperation", func(f *frame, _ []Value) Value { return claimed(kOperation, &f.x.Operation, f.x.NoOperation) }},
		{"Deployment IDeployment", func(f *frame, _ []Value) Value { return object(kDeployment, &f.x.Deployment) }},
		{"Backend IBackend", func(f *frame, _ []Value) Value { return object(kBackend, &f.x.perRequest().Backend) }},
		{"RequestId Guid", func(f *frame, _ []Value) Value {
			if v := maybe(func() Value { return parse(f.x.perRequest().RequestID, kGUID) }); v.k != kNull {
				return v
			}
			return object(kGUID, f.x.RequestID)
		}},
		{"Timestamp DateTime", func(f *frame, _ []Value) Value { return dateOf(f.x.perRequest().Timestamp) }},
		{"Elapsed TimeSpan", func(f *frame, _ []Value) Value { return spanOf(f.now() - ticksOf(f.x.Timestamp)) }},
		{"Tracing bool", func(f *frame, _ []Value) Value { return boolean(f.x.Tracing) }},
		{"Trace(string message) void", func(f *frame, a []Value) Value {
			if f.x.Trace != nil {
				f.x.Trace(a[1].s)
			}
			return null()
		}},
	}
}

func apiMembers() []member {
	return append(fields[API](), []member{
		{"IsCurrentRevision bool", fixed(boolean(true))},
		{"SubscriptionKeyParameterNames ISubscriptionKeyParameterNames", func(f *frame, _ []Value) Value { return object(kKeyNames, &f.x.API.KeyNames) }},
		{"Protocols string[]", func(f *frame, _ []Value) Value {
			if all := f.x.API.Protocols; len(all) > 0 {
				return stringsOf(all)
			}
			return stringsOf([]string{"http", "https"})
		}},
		{"ServiceUrl IUrl", func(f *frame, _ []Value) Value {
			u, _ := url.Parse(f.x.API.ServiceURL) // nil if it is invalid
			return claimed(kURL, u, u == nil || u.Host == "")
		}},
	}...)
}

func deploymentMembers() []member {
	return append(fields[Deployment](), []member{
		{"Gateway IGateway", func(_ *frame, a []Value) Value { return object(kGateway, a[0].o) }},
		{"Certificates IReadOnlyDictionary<string,X509Certificate2>", deploymentCertificates},
	}...)
}

func gatewayMembers() []member {
	return []member{
		{"Id string", text(func(d *Deployment) string { return d.GatewayID })},
		{"InstanceId string", text(func(d *Deployment) string { return d.InstanceID })},
		{"IsManaged bool", fixed(boolean(false))},
	}
}

func variablesMembers() []member {
	or := func(f *frame, key Value, t Type, otherwise Value) Value {
		if v, ok := f.x.variable(key.s); ok {
			return unbox(v, t) // a cast error if it is of another type
		}
		return otherwise
	}
	return append(entryMembers("object"), []member{
		{"GetValueOrDefault(string! key|variableName) object", func(f *frame, a []Value) Value { return or(f, a[1], Any, null()) }},
		{"GetValueOrDefault<T>(string! key|variableName) T", func(f *frame, a []Value) Value { return or(f, a[2], a[1].typ(), zero(a[1].typ())) }},
		{"GetValueOrDefault<T>(string! key|variableName, T defaultValue) T", func(f *frame, a []Value) Value { return or(f, a[2], a[1].typ(), a[3]) }},
	}...)
}

func matchedMembers() []member {
	return append(entryMembers("string"), member{"GetValueOrDefault(string key, string defaultValue = null) string", func(_ *frame, a []Value) Value {
		if s, ok := entry(a[0], a[1].s); ok {
			return s
		}
		return a[2]
	}})
}
