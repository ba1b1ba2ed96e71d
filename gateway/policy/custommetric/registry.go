package custommetric

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/prometheus/client_golang/prometheus"
)

const (
	maxMetrics         = 100
	maxSeriesPerMetric = 1000
	maxSeries          = 10_000
	maxText            = 128 // bytes of a name or a value
	maxIdle            = 24 * time.Hour
)

// Labels are the dimensions of a value. The keys must be results of LabelName.
type Labels map[string]string

// LabelName converts the name of a dimension to that of a label: "API ID" becomes api_id.
// Reserved names, such as job, get the prefix dimension_.
func LabelName(dimension string) string {
	words := strings.FieldsFunc(strings.ToLower(clip(dimension)), func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) })
	var b strings.Builder
	for _, r := range strings.Join(words, "_") {
		if r > unicode.MaxASCII {
			fmt.Fprintf(&b, "u%04x", r)
		} else {
			b.WriteRune(r)
		}
	}
	name := b.String()
	reserved := []string{"", "metric", "metric_namespace", "token_type", "overflow", "job", "instance", "le", "quantile"}
	if slices.Contains(reserved, name) || name[0] <= '9' {
		return "dimension_" + name
	}
	return name
}

// clip returns a copy of the beginning of s that is valid UTF-8.
func clip(s string) string {
	return strings.Clone(strings.ToValidUTF8(s[:min(len(s), maxText)], "?"))
}

type metricID struct {
	tokens          bool
	namespace, name string
}

type series struct {
	desc    *prometheus.Desc
	tokens  bool
	updated time.Time

	count              uint64
	sum                float64
	prompt, completion int
}

// Registry is an unchecked prometheus.Collector. The zero value is ready for concurrent use.
type Registry struct {
	mu      sync.Mutex
	metrics map[metricID]map[string]*series // the inner key encodes the labels
	series  int
}

// Observe records one value of a metric.
func (r *Registry) Observe(namespace, name string, labels Labels, value float64) {
	r.update(metricID{namespace: clip(namespace), name: clip(name)}, labels, func(s *series) {
		s.count++
		s.sum += value
	})
}

// AddTokens records the usage of one call to a language model.
func (r *Registry) AddTokens(namespace string, labels Labels, prompt, completion int) {
	r.update(metricID{tokens: true, namespace: clip(namespace)}, labels, func(s *series) {
		s.prompt += prompt
		s.completion += completion
	})
}

// normalize returns the labels as they are exported, and a key that identifies them.
func normalize(labels Labels) (prometheus.Labels, string) {
	out := prometheus.Labels{}
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(labels)) {
		if value := clip(labels[name]); value != "" { // Prometheus treats an empty label as missing
			out[name], parts = value, append(parts, name, value)
		}
	}
	return out, strings.Join(parts, "\xff")
}

func (r *Registry) update(id metricID, dimensions Labels, change func(*series)) {
	labels, key := normalize(dimensions)
	r.mu.Lock()
	defer r.mu.Unlock()
	known := r.metrics[id]
	tooMany := known == nil && len(r.metrics) >= maxMetrics
	if tooMany {
		id = metricID{tokens: id.tokens}
	}
	if tooMany || known[key] == nil && (len(known) >= maxSeriesPerMetric || r.series >= maxSeries) {
		labels, key = normalize(Labels{"overflow": "true"})
	}
	s := r.metrics[id][key]
	if s == nil {
		s = r.create(id, key, labels)
	}
	s.updated = time.Now()
	change(s)
}

func (r *Registry) create(id metricID, key string, labels prometheus.Labels) *series {
	s := &series{tokens: id.tokens}
	labels["metric_namespace"] = id.namespace
	if id.tokens {
		s.desc = prometheus.NewDesc("meridian_llm_tokens_total", "Number of language model tokens recorded by policies.", []string{"token_type"}, labels)
	} else {
		labels["metric"] = id.name
		s.desc = prometheus.NewDesc("meridian_custom_metric", "Values recorded by emit-metric policies.", nil, labels)
	}
	if r.metrics == nil {
		r.metrics = map[metricID]map[string]*series{}
	}
	if r.metrics[id] == nil {
		r.metrics[id] = map[string]*series{}
	}
	r.metrics[id][key] = s
	r.series++
	return s
}

// active deletes the idle series and returns copies of the others.
func (r *Registry) active(now time.Time) (out []series) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for id, all := range r.metrics {
		maps.DeleteFunc(all, func(_ string, s *series) bool { return now.Sub(s.updated) > maxIdle })
		for _, s := range all {
			out = append(out, *s)
		}
		if len(all) == 0 {
			delete(r.metrics, id)
		}
	}
	r.series = len(out)
	return out
}

// Describe implements prometheus.Collector. It sends nothing, because the labels vary.
func (*Registry) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (r *Registry) Collect(out chan<- prometheus.Metric) {
	for _, s := range r.active(time.Now()) {
		if s.tokens {
			out <- prometheus.MustNewConstMetric(s.desc, prometheus.CounterValue, float64(s.prompt), "prompt")
			out <- prometheus.MustNewConstMetric(s.desc, prometheus.CounterValue, float64(s.completion), "completion")
		} else {
			out <- prometheus.MustNewConstSummary(s.desc, s.count, s.sum, nil)
		}
	}
}
