package world

import (
	"fmt"
	"slices"
	"time"
)

// Drills requires that a drill is met only if really losing its location leaves the clients served, that a drill
// in a healthy world is met, and that its recovery time is what clients saw.
const Drills Law = "drills"

const (
	alertTime      = 30 * time.Second // for a total outage to become critical
	serviceFailing = "service_failing"
)

// Judge applies the laws to the record of an exercise.
func (e Exercise) Judge(r ExerciseRecord) []Violation {
	j := exerciseJudge{Exercise: e, record: r}
	for service := range e.Apps {
		j.served(service)
		j.alertsAreTrue(service)
		if e.Operation == Disable && !r.Warned && j.faultIsObservable(service) {
			j.disablingIsSafe(service)
		}
		if r.Met {
			j.survivesLoss(service)
		}
	}
	j.healthyOperationSucceeds()
	if r.Met {
		j.recoveryIsTrue()
	}
	return j.violations
}

// exerciseJudge collects the violations of one record.
type exerciseJudge struct {
	Exercise
	record     ExerciseRecord
	violations []Violation
}

func (j *exerciseJudge) report(law Law, format string, args ...any) {
	j.violations = append(j.violations, Violation{law, fmt.Sprintf(format, args...)})
}

// samples returns the requests for a service in a period.
func (j *exerciseJudge) samples(service int, p Period) (all []Sample) {
	for _, r := range j.record.Requests {
		if r.Service == service && r.At >= p.From && r.At < p.To {
			all = append(all, r.Sample)
		}
	}
	return all
}

// settled returns the requests of a client in a period, apart from those that may fail before a failover.
func (j *exerciseJudge) settled(service int, c Client, p Period) []Sample {
	return samplesOf(c, j.samples(service, p.after(j.record.Failover)), 0)
}

func (j *exerciseJudge) requireSuccess(law Law, service int, when string, samples []Sample) {
	if failed := failures(samples); len(failed) > 0 {
		j.report(law, "%s failed %s: %s", j.Services()[service], when, describe(failed, samples))
	} else if len(samples) == 0 {
		j.report(law, "%s got no requests %s", j.Services()[service], when)
	}
}

// served judges the time before the operation. Package workload judges how faults that pass the probes are avoided.
func (j *exerciseJudge) served(service int) {
	r := j.record
	j.requireSuccess(NoHarm, service, "before the fault", j.samples(service, Period{0, r.Fault.From}))
	switch {
	case j.intact(service):
		j.requireSuccess(NoHarm, service, "without a fault of its own", j.samples(service, r.Fault))
	case j.worksOutside(service, Nowhere) && !slices.ContainsFunc(j.Apps[service], App.hidden):
		j.requireSuccess(Served, service, "although a location works", j.samples(service, r.Fault.after(r.Failover)))
	}
}

// alertsAreTrue requires service_failing if no request has succeeded for alertTime, and forbids it if none has failed.
func (j *exerciseJudge) alertsAreTrue(service int) {
	name := j.Services()[service]
	isAlert := func(p Problem) bool {
		return p.Code == serviceFailing && p.Severity == "critical" && p.Subject == "profile/"+name
	}
	if len(j.record.Readings) == 0 {
		j.report(Truth, "no node gave a status")
	}
	for _, reading := range j.record.Readings {
		recent := j.samples(service, Period{reading.At - alertTime, reading.At})
		failed := len(failures(recent))
		for _, s := range reading.Statuses {
			alert := slices.ContainsFunc(s.Problems, isAlert)
			if alert && failed == 0 || !alert && failed == len(recent) {
				j.report(Truth, "%d of the last %d requests for %s had failed at %v, but %s is %t in region %d",
					failed, len(recent), name, reading.At, serviceFailing, alert, s.Region)
				return
			}
		}
	}
}

// faultIsObservable reports whether every faulty application fails its probes, or has had requests.
func (j *exerciseJudge) faultIsObservable(service int) bool {
	for region, app := range j.Apps[service] {
		reached := func(r Request) bool {
			return r.Service == service && r.Backend == region && !r.OK && r.At < j.record.Fault.To
		}
		if app.hidden() && !slices.ContainsFunc(j.record.Requests, reached) {
			return false
		}
	}
	return true
}

func (j *exerciseJudge) disablingIsSafe(service int) {
	for _, c := range j.Clients() {
		before, after := j.settled(service, c, j.record.Fault), j.settled(service, c, j.record.Operation)
		if len(after) == 0 || worseOff(before, after) {
			j.report(Truth, "disabling gave no warning, but %d of %d requests of %v for %s failed, and %d of %d before",
				len(failures(after)), len(after), c, j.Services()[service], len(failures(before)), len(before))
		}
	}
}

// survivesLoss requires that the clients of the drilled location are served when it is really lost.
func (j *exerciseJudge) survivesLoss(service int) {
	for _, c := range j.Clients() {
		usedTarget := slices.ContainsFunc(j.record.Requests, func(r Request) bool {
			return r.Service == service && r.Client == c && r.Backend == j.Target && r.At < j.record.Fault.To
		})
		if usedTarget {
			when := fmt.Sprintf("for %v when the location was lost, although its drill was met", c)
			j.requireSuccess(Drills, service, when, j.settled(service, c, j.record.Loss))
		}
	}
}

func (j *exerciseJudge) healthyOperationSucceeds() {
	for service := range j.Apps {
		if !j.intact(service) || !j.worksOutside(service, j.Target) {
			return
		}
	}
	switch r := j.record; {
	case j.Operation == Disable && r.Warned:
		j.report(Truth, "disabling a location of a healthy world gave a warning")
	case j.SingleActive && j.Regions == 2 && !r.Warned: // a real loss needs an operator, which survivesLoss checks
	case j.Operation != Disable && (r.Warned || !r.Met):
		j.report(Drills, "the drill of a healthy world was refused or not met (refused %t, met %t)", r.Warned, r.Met)
	}
}

// recoveryIsTrue compares the recovery time with the last request that needed the drilled location's
// backends, or that failed because of the drill.
func (j *exerciseJudge) recoveryIsTrue() {
	drill, seen := j.record.Operation, time.Duration(0)
	for _, r := range j.record.Requests {
		if r.At < drill.From || r.At >= drill.To {
			continue
		}
		hurt := !r.OK && (r.Location == j.Target || len(failures(j.settled(r.Service, r.Client, j.record.Fault))) == 0)
		if hurt || r.Backend == j.Target {
			seen = max(seen, r.At-drill.From)
		}
	}
	if reported := j.record.Recovery; reported == nil || (*reported-seen).Abs() > timeTolerance {
		j.report(Drills, "the drill's recovery time is %v, but clients recovered after %v", reported, seen)
	}
}
