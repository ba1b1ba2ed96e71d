package api

import "time"

// Autoscale is how many units a location has, and why. A unit is a node with a
// gateway.
type Autoscale struct {
	Location string `json:"location" doc:"Id" example:"westus2"`
	Name     string `json:"name" example:"West US 2"`
	Units    int    `json:"units" doc:"Units that it is meant to have now: as its driver counts them, else the gateways that are registered there"`
	Wanted   int    `json:"wanted" doc:"Units that were ordered last, while that is not carried out yet; else as units"`
	Why      string `json:"why" doc:"Why it has that number, for people"`
	Setting  string `json:"setting,omitempty" doc:"Autoscale setting that covers it; absent where none does" example:"gateways"`

	CooldownUntil *time.Time `json:"cooldownUntil,omitempty" doc:"No rule acts before; absent when it is over"`

	Node     string     `json:"node,omitempty" doc:"Node that changes the number; absent where none can" example:"westus2-1"`
	Driver   string     `json:"driver,omitempty" enum:"kubernetes,webhook,command,process" doc:"How it does that"`
	Answer   string     `json:"answer,omitempty" doc:"What the driver answered to the last order"`
	Error    string     `json:"error,omitempty" doc:"Why the last attempt failed; absent after a success"`
	Attempts int        `json:"attempts,omitempty" doc:"Attempts that have failed since the last success"`
	Retry    *time.Time `json:"retryAt,omitempty" doc:"When the next one is due"`

	Evaluation *Evaluation   `json:"evaluation,omitempty" doc:"What the rules found last; absent where no setting covers the location, or no node answers for it"`
	History    List[Scaling] `json:"history,omitempty" nullable:"false" doc:"Latest changes, newest first; only of one location"`
}

// Evaluation is what the rules of a location found.
type Evaluation struct {
	At      time.Time         `json:"at"`
	Profile string            `json:"profile" doc:"The profile that is active"`
	Minimum int               `json:"minimum"`
	Maximum int               `json:"maximum"`
	Default int               `json:"default" doc:"Units at least while a metric is missing"`
	Wanted  int               `json:"wanted,omitempty" doc:"Units that follow from the limits and rules"`
	Text    string            `json:"text" doc:"The result, for people"`
	Waits   string            `json:"waits,omitempty" doc:"Why rules change nothing now; absent where they may"`
	Rules   List[RuleReading] `json:"rules" nullable:"false"`
}

// RuleReading is a rule of the active profile, and what it read.
type RuleReading struct {
	Metric    string   `json:"metric" doc:"Name of the metric, or the Prometheus query" example:"Capacity"`
	Window    float64  `json:"windowSeconds" example:"1800"`
	Operator  string   `json:"operator" enum:">,>=,<,<=,==,!="`
	Threshold float64  `json:"threshold" example:"70"`
	Value     *float64 `json:"value,omitempty" doc:"Absent where too little was measured" example:"64.2"`
	Collected bool     `json:"collected" doc:"Whether the metric has been measured for the whole window; until then the rule says nothing"`
	Holds     bool     `json:"holds" doc:"Whether the value passes the threshold"`
	Action    string   `json:"action" doc:"What the rule does then" example:"+1"`
	Cooldown  float64  `json:"cooldownSeconds" example:"3600"`
	Error     string   `json:"error,omitempty" doc:"Why the metric is missing or may be incomplete, if known"`

	CooldownUntil *time.Time `json:"cooldownUntil,omitempty" doc:"End of this rule's cooldown; absent if the rule may act now"`
}

// Scaling is a change of the number of units of a location.
type Scaling struct {
	At       time.Time `json:"at"`
	Location string    `json:"location" doc:"Id" example:"westus2"`
	From     int       `json:"from"`
	To       int       `json:"to"`
	By       string    `json:"by" doc:"autoscale, or who ordered it"`
	Reason   string    `json:"reason,omitempty"`
	Replaced bool      `json:"replaced,omitempty" doc:"A later order replaced it before it was carried out"`
}

// AutoscaleList lists locations in plan order.
type AutoscaleList struct {
	Locations List[Autoscale] `json:"locations" nullable:"false"`
}

// Scalings lists changes, newest first.
type Scalings struct {
	Scalings List[Scaling] `json:"scalings" nullable:"false"`
}

// UnitsOrder orders a number of units.
type UnitsOrder struct {
	Units  int    `json:"units" minimum:"1" maximum:"512" doc:"Units the location is to have, until a rule acts or a limit is broken" example:"3"`
	Reason string `json:"reason,omitempty" maxLength:"1024"`
}
