package api

import "time"

// Autoscale is the scaling state of a location: its number of units and the reason for
// it. A unit is a node with a gateway.
type Autoscale struct {
	Location string `json:"location" doc:"Id" example:"westus2"`
	Name     string `json:"name" example:"West US 2"`
	Units    int    `json:"units" doc:"Current number of units according to the scaling driver. Without a driver, the number of registered gateways"`
	Wanted   int    `json:"wanted" doc:"Target of the pending scaling operation. Equal to units if none is pending"`
	Why      string `json:"why" doc:"Explanation of the current number"`
	Setting  string `json:"setting,omitempty" doc:"Autoscale setting that covers the location, if any" example:"gateways"`

	CooldownUntil *time.Time `json:"cooldownUntil,omitempty" doc:"End of the cooldown. Absent if no cooldown is in effect"`

	Node     string     `json:"node,omitempty" doc:"Node that scales the location. Absent if no node has a driver" example:"westus2-1"`
	Driver   string     `json:"driver,omitempty" enum:"kubernetes,webhook,command,process" doc:"Scaling driver of that node"`
	Answer   string     `json:"answer,omitempty" doc:"Driver's response to the last scaling operation"`
	Error    string     `json:"error,omitempty" doc:"Error of the last attempt. Absent if it succeeded"`
	Attempts int        `json:"attempts,omitempty" doc:"Number of failed attempts since the last success"`
	Retry    *time.Time `json:"retryAt,omitempty" doc:"Time of the next attempt"`

	Evaluation *Evaluation   `json:"evaluation,omitempty" doc:"Latest evaluation of the rules. Absent if no autoscale setting covers the location or its scaling node did not respond"`
	History    List[Scaling] `json:"history,omitempty" nullable:"false" doc:"Recent scaling operations, newest first. Not included in lists"`
}

// Evaluation is the result of evaluating a location's autoscale rules.
type Evaluation struct {
	At      time.Time         `json:"at"`
	Profile string            `json:"profile" doc:"Active autoscale profile"`
	Minimum int               `json:"minimum"`
	Maximum int               `json:"maximum"`
	Default int               `json:"default" doc:"Minimum number of units while a metric is missing"`
	Wanted  int               `json:"wanted,omitempty" doc:"Number of units that the limits and rules call for"`
	Text    string            `json:"text" doc:"The result as a sentence"`
	Waits   string            `json:"waits,omitempty" doc:"Reason that the rules are suspended. Absent if they are not"`
	Rules   List[RuleReading] `json:"rules" nullable:"false"`
}

// RuleReading is a rule of the active profile and its metric value.
type RuleReading struct {
	Metric    string   `json:"metric" doc:"Name of the metric, or the Prometheus query" example:"Capacity"`
	Window    float64  `json:"windowSeconds" example:"1800"`
	Operator  string   `json:"operator" enum:">,>=,<,<=,==,!="`
	Threshold float64  `json:"threshold" example:"70"`
	Value     *float64 `json:"value,omitempty" doc:"Current value. Absent if there are too few samples" example:"64.2"`
	Collected bool     `json:"collected" doc:"Whether the metric has been collected for the whole window. The rule is not evaluated until then"`
	Holds     bool     `json:"holds" doc:"Whether the value crosses the threshold"`
	Action    string   `json:"action" doc:"Action that the rule takes when it matches" example:"+1"`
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
	By       string    `json:"by" doc:"Caller who requested the operation, or autoscale"`
	Reason   string    `json:"reason,omitempty"`
	Replaced bool      `json:"replaced,omitempty" doc:"Whether a later operation replaced this one before it was executed"`
}

// AutoscaleList lists locations in plan order.
type AutoscaleList struct {
	Locations List[Autoscale] `json:"locations" nullable:"false"`
}

// Scalings lists scaling operations, newest first.
type Scalings struct {
	Scalings List[Scaling] `json:"scalings" nullable:"false"`
	Page
}

// UnitsOrder is a request to set the number of units.
type UnitsOrder struct {
	Units  int    `json:"units" minimum:"1" maximum:"512" doc:"Desired number of units. It stays until an autoscale rule fires or it is outside the autoscale limits" example:"3"`
	Reason string `json:"reason,omitempty" maxLength:"1024"`
}
