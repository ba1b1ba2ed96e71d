package history

import (
	"cmp"
	"maps"
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"meridian/admin/api"
	"meridian/internal/catalogue"
	"meridian/node/base/problems"
)

func (s *Store) failureOf(st *stream) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return st.failure
}

// Problems reports that records are being lost. It does not wait for the disk.
func (s *Store) Problems() (out []api.Problem) {
	for _, name := range slices.Sorted(maps.Keys(s.streams)) {
		if err := s.failureOf(s.streams[name]); err != nil {
			problems.Collect(&out)(catalogue.HistoryNotSaved, "history", "history is not being saved: %v", err)
			break
		}
	}
	return out
}

// Register registers the metrics.
func (s *Store) Register(r prometheus.Registerer) error {
	for name, st := range s.streams {
		labels := prometheus.Labels{"stream": string(name)}
		size := prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "meridian_history_size_bytes", Help: "Disk space that the history uses.", ConstLabels: labels,
		}, func() float64 { return float64(st.size.Load()) })
		lost := prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "meridian_history_lost_records_total", Help: "History records of this node that it could not save.", ConstLabels: labels,
		}, func() float64 { return float64(st.lost.Load()) })
		if err := cmp.Or(r.Register(size), r.Register(lost)); err != nil {
			return err
		}
	}
	return nil
}
