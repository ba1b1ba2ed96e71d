package expr

import (
	"cmp"
	"net/url"
	"reflect"
	"strings"
	"time"

	"meridian/gateway/membudget"
	"meridian/gateway/mtls"
)

// Context is the per-request state that expressions access as "context". Nil pointers appear as
// null. Policies modify Variables, Request and Response between evaluations. It is not safe for
// concurrent use.
type Context struct {
	Request      *Request
	Response     *Response
	Unanswered   bool // no backend has been called yet, so a nil Response behaves like an empty 200
	LastError    *LastError
	Variables    map[string]Value
	API          API
	NoAPI        bool // no API matches the request, so context.Api is null
	Operation    Operation
	NoOperation  bool // no operation matches the request, so context.Operation is null
	Deployment   Deployment
	Backend      Backend
	Product      *Product
	Subscription *Subscription
	User         *User
	RequestID    string
	Timestamp    time.Time          // when the request arrived
	Now          func() time.Time   // defaults to time.Now
	Draw         func() uint64      // source of random numbers; defaults to math/rand/v2
	Tracing      bool               // context.Tracing
	Trace        func(text string)  // implements context.Trace; may be nil
	Memory       *membudget.Account // account charged for bodies and allocations; nil if there is no limit
	CPU          CPU                // nil if heavy evaluations need no turn; requires Memory
	Encoded      EncodedBodies

	work       int // steps since the last turn on the CPU
	cpuRefused bool
	metered    bool    // true during an evaluation whose allocations count against Memory
	scratch    int     // bytes reserved by the running evaluation
	maxBody    int     // size of the largest body that an expression has read
	static     *Static // set only by EvalStatic
}

// Time returns the current time according to Now.
func (x *Context) Time() time.Time {
	if x.perRequest().Now != nil {
		return x.Now()
	}
	return time.Now()
}

// The string fields of the following structs are exposed as properties by stringFields.

// API is context.Api.
type API struct {
	ID, Name, Path, Revision, Version string

	ServiceURL string   `expr:"-"`
	Protocols  []string // defaults to http and https
	KeyNames   KeyParameterNames
}

// Operation is context.Operation.
type Operation struct{ ID, Name, Method, URLTemplate string }

// Deployment is context.Deployment. Region is the display name ("West US").
type Deployment struct {
	Region, ServiceName, ServiceID, GatewayID string

	InstanceID string `expr:"-"` // exposed as context.Deployment.Gateway.InstanceId

	MutualTLS *mtls.Config // context.Deployment.Certificates, and the CAs for Verify; may be nil
}

// Backend is context.Backend: the last backend that was called, if any.
type Backend struct {
	ID, Type string

	Region string `expr:"AzureRegion"`
}

// LastError is context.LastError, null outside of on-error.
type LastError struct{ Source, Reason, Message, Scope, Section, Path, PolicyID string }

// stringFields returns a property for each string field of T. Names use C# casing, so ID becomes Id
// and URLTemplate becomes UrlTemplate. An expr tag renames or hides a field.
func stringFields[T any]() []member {
	var rows []member
	t, words := reflect.TypeFor[T](), strings.NewReplacer("ID", "Id", "URL", "Url")
	for i := range t.NumField() {
		field := t.Field(i)
		name := field.Tag.Get("expr")
		if name == "-" || field.Type.Kind() != reflect.String {
			continue
		}
		name = cmp.Or(name, words.Replace(field.Name))
		rows = append(rows, member{name + " string", func(_ *frame, a []Value) Value {
			return Text(reflect.ValueOf(a[0].o).Elem().Field(i).String())
		}})
	}
	return rows
}

// stringGetter implements a string property of a T.
func stringGetter[T any](get func(T) string) function {
	return func(_ *frame, a []Value) Value {
		o, _ := a[0].o.(T)
		return Text(get(o))
	}
}

// objectOrNull returns o as a value of kind k. If the none argument is true, it returns null.
func objectOrNull(k kind, o any, none bool) Value {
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
		{"Api IApi", func(f *frame, _ []Value) Value { return objectOrNull(kAPI, &f.x.API, f.x.NoAPI) }},
		{"Operation IOperation", func(f *frame, _ []Value) Value { return objectOrNull(kOperation, &f.x.Operation, f.x.NoOperation) }},
		{"Deployment IDeployment", func(f *frame, _ []Value) Value { return object(kDeployment, &f.x.Deployment) }},
		{"Backend IBackend", func(f *frame, _ []Value) Value { return object(kBackend, &f.x.perRequest().Backend) }},
		{"RequestId Guid", func(f *frame, _ []Value) Value {
			if v := nullOnError(func() Value { return parse(f.x.perRequest().RequestID, kGUID) }); v.k != kNull {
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
	return append(stringFields[API](), []member{
		{"IsCurrentRevision bool", fixed(boolean(true))},
		{"SubscriptionKeyParameterNames ISubscriptionKeyParameterNames", func(f *frame, _ []Value) Value { return object(kKeyNames, &f.x.API.KeyNames) }},
		{"Protocols string[]", func(f *frame, _ []Value) Value {
			if all := f.x.API.Protocols; len(all) > 0 {
				return stringsOf(all)
			}
			return stringsOf([]string{"http", "https"})
		}},
		{"ServiceUrl IUrl", func(f *frame, _ []Value) Value {
			u, _ := url.Parse(f.x.API.ServiceURL) // u is nil if the URL is invalid
			return objectOrNull(kURL, u, u == nil || u.Host == "")
		}},
	}...)
}

func deploymentMembers() []member {
	return append(stringFields[Deployment](), []member{
		{"Gateway IGateway", func(_ *frame, a []Value) Value { return object(kGateway, a[0].o) }},
		{"Certificates IReadOnlyDictionary<string,X509Certificate2>", deploymentCertificates},
	}...)
}

func gatewayMembers() []member {
	return []member{
		{"Id string", stringGetter(func(d *Deployment) string { return d.GatewayID })},
		{"InstanceId string", stringGetter(func(d *Deployment) string { return d.InstanceID })},
		{"IsManaged bool", fixed(boolean(false))},
	}
}

func variablesMembers() []member {
	or := func(f *frame, key Value, t Type, otherwise Value) Value {
		if v, ok := f.x.variable(key.s); ok {
			return unbox(v, t) // throws if the variable has another type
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
