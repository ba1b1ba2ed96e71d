package stats

import (
	"net/http"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/internal/scrape"
	"meridian/routing/outlier"
)

// reasonMaintenance is the reason of a request that gets the maintenance page.
const reasonMaintenance = "maintenance"

// clientResult is how a request ended for its client. The recording rules compute availability from it.
type clientResult uint8

const (
	resultOK          clientResult = iota // a complete response with a status below 500
	resultFailed                          // a server error, or a response that was cut short
	resultAbandoned                       // the client left after waiting in vain for patience or longer
	resultDrill                           // refused because a drill simulates the loss of the location
	resultMaintenance                     // refused because the service is in maintenance
	resultCancelled                       // the client left earlier, or did not keep up its side of the exchange
	numClientResults
)

func (r clientResult) String() string {
	return [numClientResults]string{"ok", "failed", "abandoned", "drill", "maintenance", "cancelled"}[r]
}

func clientResultOf(r *Request, reason string) clientResult {
	switch {
	case reason == reasonMaintenance:
		return resultMaintenance
	case reason == "drill_loss":
		return resultDrill
	case r.Result == outlier.Failed, r.Status >= http.StatusInternalServerError:
		return resultFailed
	case r.Result == outlier.Cancelled && r.Took >= patience:
		return resultAbandoned
	case r.Result == outlier.Cancelled, r.Status == 0, r.Failed:
		return resultCancelled
	}
	return resultOK
}

// isUsual reports whether a pair of status class and result is exported before it has occurred.
// Prometheus computes no increase for the first sample of a series, so it would miss the start of an outage.
func isUsual(class int, result clientResult) bool {
	switch result {
	case resultOK:
		return class >= 2 && class <= 4
	case resultFailed:
		return class == 2 || class == 5
	case resultAbandoned:
		return class == 0
	case resultDrill, resultMaintenance:
		return class == 5
	default:
		return false
	}
}

// responses counts the requests that the clients of one service sent directly to this gateway.
type responses struct {
	counts  [numClasses][numClientResults]atomic.Uint64
	latency latencyHistogram // of resultOK, without tunnels
}

// CountResponse counts a finished request of a client. reason is the Meridian-Reason of the
// response, which may have come from another gateway.
func (p *Profile) CountResponse(r *Request, reason string) {
	result := clientResultOf(r, reason)
	p.responses.counts[classOf(r.Status)][result].Add(1)
	if result == resultOK && !r.Tunnel {
		p.responses.latency.observe(r.Took)
	}
}

// collect exports nothing for a service without requests.
func (s *responses) collect(
	out chan<- prometheus.Metric, requests scrape.Metric, seconds *prometheus.Desc, profile, location string,
) {
	var counts [numClasses][numClientResults]uint64
	total := uint64(0)
	for class := range numClasses {
		for result := range numClientResults {
			counts[class][result] = s.counts[class][result].Load()
			total += counts[class][result]
		}
	}
	if total == 0 {
		return
	}
	for class := range numClasses {
		for result := range numClientResults {
			if n := counts[class][result]; n > 0 || isUsual(class, result) {
				out <- requests(float64(n), profile, location, className(class), result.String())
			}
		}
	}
	out <- s.latency.metric(seconds, profile, location)
}
