package scaling

import (
	"time"

	"meridian/admin/api"
	"meridian/internal/catalogue"
	"meridian/node/base/problems"
	"meridian/node/state/snapshot"
)

// Problems reports the locations that cannot be scaled to match their load.
func (s *Scaler) Problems(l *snapshot.Live) (out []api.Problem) {
	add := problems.Collect(&out)
	r := s.roster(time.Now())
	for i := range l.Service.Regions {
		region := &l.Service.Regions[i]
		subject, covered := "location/"+string(region.Name), l.Service.Autoscale[region.Name]
		n, err := r.requireActing(region.Name)
		if err != nil {
			if covered.Acts() {
				add(catalogue.ScalingUnattended, subject, "autoscale setting %s has no effect on %s: %v", covered.Setting.Name, region.Name.Label(), err)
			}
			continue
		}
		report := r.reports[n.ID].Scaling
		if report.Attempts >= maxFailures {
			add(catalogue.ScalingFailing, subject, "node %s has failed %d times to scale %s and is still retrying: %s",
				n.Name, report.Attempts, region.Name.Label(), report.Error)
		}
		if report.Full && covered.Acts() {
			add(catalogue.ScalingLimit, subject, "%s needs more units than autoscale setting %s allows; check `meridian autoscale show %s` and consider raising the maximum",
				region.Name.Label(), covered.Setting.Name, region.Name)
		}
		if report.Missing && covered.Acts() {
			add(catalogue.ScalingMetricsMissing, subject, "a metric of autoscale setting %s is missing or incomplete in %s, so scale-in is suspended; for details, run `meridian autoscale show %s`",
				covered.Setting.Name, region.Name.Label(), region.Name)
		}
	}
	return out
}
