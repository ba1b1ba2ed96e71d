package policy

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"meridian/gateway/policy/custommetric"
)

const (
	maxDimensions    = 10
	defaultNamespace = "API Management"
)

// metricKind is <emit-metric>.
// The default namespace is "API Management".
func metricKind() kind {
	return kind{
		name: "emit-metric", in: everywhere, content: elements,
		attributes: []attr{
			{name: "name", required: true, code: true, want: wantName},
			{name: "namespace", code: true, want: wantName},
			{name: "value", code: true},
		},
		compile: func(c *compiler, e *element, t terms) runner {
			if v := t["value"]; v != nil && v.program == nil {
				if _, err := metricValue(v.literal); err != nil {
					c.refuse(v.src, v.at, "%v", err)
				}
			}
			return c.metric(e, t).emit
		},
	}
}

// tokenMetricKind is <llm-emit-token-metric> or its synonym <azure-openai-emit-token-metric>.
func tokenMetricKind(name string) kind {
	return kind{
		name: name, in: in(inbound), content: elements,
		attributes: []attr{{name: "namespace", code: true, want: wantName}},
		compile:    func(c *compiler, e *element, t terms) runner { return c.metric(e, t).emitTokens },
	}
}

func metricValue(text string) (float64, error) {
	v, err := strconv.ParseFloat(strings.TrimSpace(text), 64)
	if err != nil || math.IsNaN(v) || math.IsInf(v, 0) {
		return 0, &valueError{fmt.Sprintf("value is %q; it must be a number", text)}
	}
	return v, nil
}

type metric struct {
	t          terms
	dimensions []dimension
}

type dimension struct {
	name, value *term  // value is nil for a built-in dimension
	label       string // empty if the name is an expression
}

func (c *compiler) metric(e *element, t terms) *metric {
	m := &metric{t: t}
	if len(e.children) > maxDimensions {
		c.refuse(e.src, e.at, "<%s> has %d dimensions, but the limit is %d", e.name, len(e.children), maxDimensions)
	} else if c.only(e, "dimension") {
		for _, child := range e.children {
			m.addDimension(c, child)
		}
	}
	return m
}

func (m *metric) addDimension(c *compiler, e *element) {
	t, ok := c.terms(e, []attr{{name: "name", required: true, code: true, want: wantName}, {name: "value", code: true}})
	if !ok || !c.holds(e, nothing) || !c.room(e) {
		return
	}
	d := dimension{name: t["name"], value: t["value"]}
	if name := d.name.constant(); name != "" {
		d.label = custommetric.LabelName(name)
		if slices.ContainsFunc(m.dimensions, func(other dimension) bool { return other.label == d.label }) {
			c.warn(e.src, e.at, "dimension %q replaces an earlier one, because both have the label %s", name, d.label)
		}
	}
	if _, known := builtInDimension(&Exchange{}, d.label); d.value == nil && !known {
		c.refuse(e.src, e.at, "<dimension> must have a value unless its name is API ID, Operation ID, Product ID, User ID, Subscription ID, Location, Gateway ID or Backend ID")
	}
	m.dimensions = append(m.dimensions, d)
}

// builtInDimension returns the value of a dimension that needs no value attribute.
func builtInDimension(x *Exchange, label string) (value string, known bool) {
	switch label {
	case "api_id":
		value = x.API.ID
	case "operation_id":
		value = x.Operation.ID
	case "location", "location_id":
		value = x.Deployment.Region
	case "gateway_id":
		value = x.Deployment.GatewayID
	case "backend_id":
		value = cmp.Or(x.Backend.ID, x.Target.Backend)
	case "product_id":
		if x.Product != nil {
			value = x.Product.ID
		}
	case "user_id":
		if x.User != nil {
			value = x.User.ID
		}
	case "subscription_id":
		if x.Subscription != nil {
			value = x.Subscription.ID
		}
	default:
		return "", false
	}
	return value, true
}

// evaluate returns the namespace and the dimensions that have a value attribute.
func (m *metric) evaluate(r *run) (namespace string, labels custommetric.Labels) {
	namespace, labels = defaultNamespace, custommetric.Labels{}
	if t := m.t["namespace"]; t != nil {
		namespace = t.name(r)
	}
	for _, d := range m.dimensions {
		if d.label == "" {
			d.label = custommetric.LabelName(d.name.name(r))
		}
		if d.value != nil {
			labels[d.label] = d.value.text(r)
		}
	}
	return namespace, labels
}

// withBuiltIn returns a copy of labels with the built-in dimensions. They are added last,
// because the backend is not known in inbound.
func (m *metric) withBuiltIn(x *Exchange, labels custommetric.Labels) custommetric.Labels {
	labels = maps.Clone(labels)
	for _, d := range m.dimensions {
		if d.value == nil {
			labels[d.label], _ = builtInDimension(x, d.label)
		}
	}
	return labels
}

func (m *metric) emit(_ context.Context, r *run) (err error) {
	name, value := m.t["name"].name(r), 1.0
	if t := m.t["value"]; t != nil {
		if value, err = metricValue(t.text(r)); err != nil {
			return err
		}
	}
	namespace, labels := m.evaluate(r)
	if !r.x.DryRun {
		r.x.Services.Counters.Metrics.Observe(namespace, name, m.withBuiltIn(r.x, labels), value)
	}
	return r.did("metric " + name)
}

func (m *metric) emitTokens(_ context.Context, r *run) error {
	namespace, labels := m.evaluate(r)
	u, err := r.meterTokens()
	if err != nil {
		return err
	}
	u.consumers = append(u.consumers, func(prompt, completion int) {
		r.x.Services.Counters.Metrics.AddTokens(namespace, m.withBuiltIn(r.x, labels), prompt, completion)
	})
	return r.did("tokens will be recorded in the namespace " + namespace)
}
