package api

import "time"

// DrillOrder is a request to start a drill, which disables a location temporarily and
// measures the effect.
type DrillOrder struct {
	Location   string            `json:"location,omitempty" minLength:"1" maxLength:"255" doc:"ID or name of the location. Required unless playbook is set"`
	Playbook   string            `json:"playbook,omitempty" minLength:"1" maxLength:"63" doc:"Playbook to rehearse. It excludes profile, for, share and the modes other than drain"`
	Profile    string            `json:"profile,omitempty" minLength:"1" maxLength:"253" doc:"Profile to drill. By default, the drill covers the whole location"`
	Mode       string            `json:"mode,omitempty" enum:"drain,loss,outage" default:"drain" doc:"drain: DNS changes immediately and late requests are relayed. loss: DNS changes immediately and late requests are refused. outage: probes and requests fail, and health checks have to detect it"`
	For        string            `json:"for,omitempty" minLength:"1" maxLength:"32" doc:"Duration of the drill, such as 10m or PT10M. Required unless playbook is set" example:"10m"`
	Share      string            `json:"share,omitempty" maxLength:"16" doc:"Share of the location's clients to move. The default is all" example:"20%"`
	Hypothesis *DrillHypothesis  `json:"hypothesis,omitempty" doc:"Limits that the drill must stay within to count as met"`
	Block      List[DrillSignal] `json:"block,omitempty" nullable:"false" maxItems:"16" doc:"Signals that must be good for the drill to start"`
	Abort      List[DrillSignal] `json:"abort,omitempty" nullable:"false" maxItems:"16" doc:"Signals that abort the drill when they fail"`
	Force      bool              `json:"force,omitempty" doc:"Start the drill even if its checks fail"`
	Reason     string            `json:"reason,omitempty" maxLength:"1024"`
	Bypass     List[string]      `json:"bypass,omitempty" nullable:"false" maxItems:"8" doc:"Safety checks to skip. Requires a reason"`
}

// RuleScaling is the rule of the findings about locations that a drill scales first.
const RuleScaling = "scaling"

// DrillHypothesis is the expected result of a drill.
type DrillHypothesis struct {
	MaxErrorRate    *float64 `json:"maxErrorRate,omitempty" minimum:"0" maximum:"1" doc:"Maximum share of requests that may fail"`
	MaxErrors       *int64   `json:"maxErrors,omitempty" minimum:"0"`
	MaxShiftSeconds *float64 `json:"maxShiftSeconds,omitempty" minimum:"0" doc:"Maximum time for 95 % of the clients to leave the location"`
	MaxP99Ms        *float64 `json:"maxP99Ms,omitempty" minimum:"0"`

	MaxDetectionSeconds *float64 `json:"maxDetectionSeconds,omitempty" minimum:"0" doc:"Outage mode: maximum time until all nodes have marked the location as down"`
	MaxDNSSeconds       *float64 `json:"maxDnsSeconds,omitempty" minimum:"0" doc:"Maximum time until no name server returns the location"`
	MaxRecoverySeconds  *float64 `json:"maxRecoverySeconds,omitempty" minimum:"0" doc:"Maximum time until clients have recovered; see recoverySeconds"`
}

// DrillSignal is a signal that is watched during a drill. URL or metric must be
// given.
type DrillSignal struct {
	Name     string   `json:"name" minLength:"1" maxLength:"64"`
	URL      string   `json:"url,omitempty" maxLength:"2048" format:"uri" doc:"URL that must return the expected status"`
	Status   int      `json:"status,omitempty" minimum:"100" maximum:"599" doc:"Expected HTTP status. The default is 200"`
	Metric   string   `json:"metric,omitempty" maxLength:"256" doc:"Name and labels of a metric of this node" example:"meridian_gateway_requests_total{code=\"500\"}"`
	Op       string   `json:"op,omitempty" enum:"<,<=,>,>=,==,!=" doc:"Comparison that must hold between the metric and the threshold"`
	Limit    *float64 `json:"threshold,omitempty"`
	Every    string   `json:"every,omitempty" maxLength:"32" doc:"Interval between checks. The default is 1s" example:"1s"`
	Failures int      `json:"failures,omitempty" minimum:"1" maximum:"100" doc:"Number of consecutive failed checks that make the signal fail. The default is 2"`
}

// Drill is one drill.
type Drill struct {
	ID         string            `json:"id"`
	Location   string            `json:"location"`
	Profile    string            `json:"profile,omitempty" doc:"Profile that is drilled. Absent if the drill covers the whole location"`
	Mode       string            `json:"mode" enum:"drain,loss,outage"`
	State      string            `json:"state" enum:"running,ended"`
	End        string            `json:"end,omitempty" enum:"expired,aborted,yielded,superseded" doc:"Way in which the drill ended"`
	Why        string            `json:"why,omitempty" doc:"Reason that the drill is blocked or has ended"`
	Share      string            `json:"share,omitempty"`
	By         string            `json:"by"`
	Reason     string            `json:"reason,omitempty"`
	Schedule   string            `json:"schedule,omitempty" doc:"Schedule that started the drill"`
	At         time.Time         `json:"startedAt"`
	Until      time.Time         `json:"until,omitzero" doc:"Time at which the drill ends automatically. Absent for a playbook"`
	Ended      *time.Time        `json:"endedAt,omitempty"`
	AbortedBy  string            `json:"abortedBy,omitempty" doc:"Caller or signal that aborted the drill"`
	Hypothesis *DrillHypothesis  `json:"hypothesis,omitempty"`
	Signals    List[SignalState] `json:"signals" nullable:"false"`
	Findings   List[Finding]     `json:"findings" nullable:"false" doc:"Findings of the checks that ran before the drill"`
	Nodes      List[Applied]     `json:"nodes" nullable:"false" doc:"Nodes that have applied the drill"`
	Missing    List[string]      `json:"missing,omitempty" nullable:"false" doc:"Nodes whose measurements could not be read, and are missing from the curve and the result. Not included in lists"`
	Curve      List[DrillPoint]  `json:"curve,omitempty" nullable:"false" doc:"The location's share of DNS answers and requests over time. Not included in lists"`
	Arrivals   *Arrivals         `json:"arrivals,omitempty" doc:"Traffic that still reached the location. Not included in lists"`
	Verdict    string            `json:"verdict,omitempty" enum:"met,not_met,not_measurable" doc:"Whether the limits were met, once the drill has ended"`

	Playbook *PlaybookRun `json:"playbook,omitempty" doc:"Progress of the playbook, if the drill runs one"`

	Provisional      bool         `json:"provisional,omitempty" doc:"The drill has just ended, and requests in progress can still change the result"`
	Incomplete       List[string] `json:"incomplete,omitempty" nullable:"false" doc:"Reasons why some requests were not counted, which makes the error counts lower bounds. Not included in lists"`
	Regressions      List[string] `json:"regressions,omitempty" nullable:"false" doc:"Request counts that are clearly worse than before the drill. If there are any, the result is not_met"`
	UnmetLimits      List[string] `json:"unmetLimits,omitempty" nullable:"false" doc:"Limits that were not met or could not be measured, each with its result. Not included in lists"`
	Stayed           List[string] `json:"stayed,omitempty" nullable:"false" doc:"Profiles whose DNS answers still contained the location. Not included in lists"`
	DetectionSeconds *float64     `json:"detectionSeconds,omitempty" doc:"Outage mode: time until the last node marked the location as down. Not included in lists"`
	DNSSeconds       *float64     `json:"dnsSeconds,omitempty" doc:"Time until no name server returned the location. Not included in lists"`
	RecoverySeconds  *float64     `json:"recoverySeconds,omitempty" doc:"Time until requests succeeded without the location. Without traffic, dnsSeconds plus the longest TTL. Not included in lists"`
	DNSOnly          bool         `json:"dnsOnly,omitempty" doc:"Whether the cluster had no gateways, so that no requests were counted"`

	Served         bool    `json:"served,omitempty" doc:"Whether requests were seen to recover elsewhere. Not included in lists"`
	FailedRequests *uint64 `json:"failedRequests,omitempty" doc:"Requests that failed during the drill. Not included in lists"`
}

// SignalState is the state of a signal.
type SignalState struct {
	Name  string     `json:"name"`
	Kind  string     `json:"kind" enum:"block,abort"`
	Good  bool       `json:"good"`
	Value string     `json:"value,omitempty"`
	At    *time.Time `json:"at,omitempty"`
}

// DrillPoint is one step of a drill's curve.
type DrillPoint struct {
	Second   float64 `json:"second" doc:"Seconds since the drill started. Negative values are before the start"`
	Answers  float64 `json:"answers" minimum:"0" maximum:"1" doc:"Share of DNS answers that contain the location"`
	Arrivals float64 `json:"arrivals" minimum:"0" maximum:"1" doc:"Share of requests that arrive at the location"`
	Errors   uint64  `json:"errors" doc:"Number of requests that failed in any location since the previous point"`

	NoAnswers  bool `json:"noAnswers,omitempty" doc:"Whether no DNS answers were recorded, so that their share is unknown"`
	NoArrivals bool `json:"noArrivals,omitempty" doc:"Whether no requests were recorded, so that their share is unknown"`
}

// Drills lists drills, newest first.
type Drills struct {
	Drills    List[Drill]         `json:"drills" nullable:"false"`
	Schedules List[DrillSchedule] `json:"schedules" nullable:"false"`
	Playbooks List[Playbook]      `json:"playbooks,omitempty" nullable:"false"`
	Page
}

// DrillSchedule is a scheduled drill.
type DrillSchedule struct {
	Name     string     `json:"name"`
	Location string     `json:"location"`
	Profile  string     `json:"profile,omitempty" doc:"Profile that is drilled. Absent if the drill covers the whole location"`
	Mode     string     `json:"mode" enum:"drain,loss,outage"`
	Window   string     `json:"window" doc:"Description of the time window" example:"Tue 10:00 to 11:00 Europe/Berlin"`
	Next     *time.Time `json:"next,omitempty"`
	Blocked  string     `json:"blocked,omitempty" doc:"Reason that the next drill will not start"`
}

// DrillReport is a report as a document.
type DrillReport struct {
	ContentType string // application/json, text/markdown or text/html
	Body        []byte
}
