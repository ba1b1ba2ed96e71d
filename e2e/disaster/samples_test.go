//go:build linux

package disaster

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"
)

// sample is the outcome of a request or of a DNS query.
type sample struct {
	sent      time.Time
	home      *region       // the region nearest to the client
	source    string        // the kind of client, or the address of the name server
	addresses []string      // the address that the client dialed, or the DNS answer
	servedBy  string        // the region of the application that responded
	took      time.Duration // only set by scheduled clients and keepWriting
	method    string        // only set by scheduled clients
	err       error
}

func (s sample) failed() bool { return s.err != nil }

func (s sample) isPost() bool { return s.method == http.MethodPost }

// away reports whether the client did not get the service from its own region.
func (s sample) away() bool {
	return s.failed() || !s.uses(s.home.public()) || s.servedBy != "" && s.servedBy != s.home.name
}

func (s sample) uses(addresses []string) bool {
	return slices.ContainsFunc(s.addresses, func(a string) bool { return slices.Contains(addresses, a) })
}

// samples is sorted by the time of sending.
type samples []sample

func (all samples) where(keep func(sample) bool) (out samples) {
	for _, s := range all {
		if keep(s) {
			out = append(out, s)
		}
	}
	return out
}

// percent returns the share of the samples that match, or NaN if there are no samples.
func (all samples) percent(match func(sample) bool) float64 {
	return 100 * float64(len(all.where(match))) / float64(len(all))
}

func (all samples) index(at time.Time) int {
	i, _ := slices.BinarySearchFunc(all, at, func(s sample, at time.Time) int { return s.sent.Compare(at) })
	return i
}

func (all samples) since(start time.Time) samples { return all[all.index(start):] }

func (all samples) before(end time.Time) samples { return all[:all.index(end)] }

// last returns the time from start to the last sample, or 0 if there is none after start.
func (all samples) last(start time.Time) time.Duration {
	if len(all) == 0 {
		return 0
	}
	return max(0, all[len(all)-1].sent.Sub(start))
}

// describe lists the first and last few samples, with times relative to start.
func (all samples) describe(start time.Time) string {
	var text strings.Builder
	fmt.Fprintf(&text, "%d in total", len(all))
	for i, s := range all {
		if i < 4 || i >= len(all)-4 {
			fmt.Fprintf(&text, "\n  %s: client near %s (%s): addresses %v, application %q, error %v",
				seconds(s.sent.Sub(start)), s.home.name, strings.TrimSpace(s.source+" "+s.method),
				s.addresses, s.servedBy, s.err)
		}
	}
	return text.String()
}

// recorder collects samples from several goroutines.
type recorder struct {
	mu      sync.Mutex
	samples samples
}

func (r *recorder) add(s sample) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.samples = slices.Insert(r.samples, r.samples.index(s.sent), s)
}

func (r *recorder) since(start time.Time) samples {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.samples.since(start))
}
