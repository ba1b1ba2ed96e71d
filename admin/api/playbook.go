package api

import "time"

// Playbook is a playbook of the plan.
type Playbook struct {
	Name string `json:"name"`
	From string `json:"from" doc:"Location that the services leave"`
	To   string `json:"to,omitempty" doc:"Location that becomes active for services with singleActive"`
}

// FailoverOrder is a request to run a playbook because its location has been lost.
type FailoverOrder struct {
	Location string       `json:"location,omitempty" maxLength:"255" doc:"If set, the playbook must be for this location"`
	Reason   string       `json:"reason,omitempty" maxLength:"1024"`
	Bypass   List[string] `json:"bypass,omitempty" nullable:"false" maxItems:"7" doc:"Safety checks to skip. Requires a reason"`
}

// The actions that continue a run.
const (
	ApproveStep = "approve"
	RetryStep   = "retry"
	SkipStep    = "skip"
	GoBack      = "back"
)

// DrillContinuation is a request to continue the run of a playbook.
type DrillContinuation struct {
	Action string       `json:"action" enum:"approve,retry,skip,back" doc:"One of the actions that the run lists"`
	Step   int          `json:"step,omitempty" minimum:"1" doc:"If set, the request is refused unless the run is at this step"`
	Reason string       `json:"reason,omitempty" maxLength:"1024"`
	Bypass List[string] `json:"bypass,omitempty" nullable:"false" maxItems:"7" doc:"Safety checks to skip. Requires a reason"`
}

// The states of a run.
const (
	RunRunning   = "running"
	RunWaiting   = "waiting"
	RunMoved     = "moved"
	RunStopped   = "stopped"
	RunCompleted = "completed"
	RunAborted   = "aborted"
)

// PlaybookRun is the progress of a playbook.
type PlaybookRun struct {
	Name      string             `json:"name"`
	From      string             `json:"from"`
	To        string             `json:"to,omitempty"`
	RealLoss  bool               `json:"realLoss,omitempty" doc:"Whether the run responds to a real loss, and is not a drill"`
	State     string             `json:"state" enum:"running,waiting,moved,stopped,completed,aborted" doc:"waiting: for an approval. moved: for the start of the way back. stopped: a step has failed, or its node is out of contact"`
	Step      int                `json:"step" doc:"Number of the current step"`
	Node      string             `json:"node" doc:"Node that executes the steps, or did so last"`
	Situation string             `json:"situation" doc:"Description of the state, and of the services that have moved"`
	Summary   string             `json:"summary" doc:"The situation, followed by the command that continues the run"`
	Actions   List[string]       `json:"actions" nullable:"false" doc:"Actions that can continue the run now"`
	Moved     List[string]       `json:"moved,omitempty" nullable:"false" doc:"Services that have left the location and not returned"`
	Paused    List[string]       `json:"paused,omitempty" nullable:"false" doc:"Services whose requests are held"`
	Steps     List[PlaybookStep] `json:"steps" nullable:"false"`
}

// PlaybookStep is the latest attempt at a step.
type PlaybookStep struct {
	Number int        `json:"number"`
	Kind   string     `json:"kind" enum:"move,approve,pause,call,disable,stay,enable"`
	Title  string     `json:"title"`
	Back   bool       `json:"back,omitempty" doc:"Whether the step belongs to the way back"`
	Status string     `json:"status" enum:"pending,running,waiting,done,skipped,failed,aborted"`
	By     string     `json:"by,omitempty" doc:"Caller who started, approved, skipped or aborted the step"`
	Began  *time.Time `json:"startedAt,omitempty"`
	Ended  *time.Time `json:"endedAt,omitempty"`
	Text   string     `json:"text,omitempty" doc:"Result of the step, or the reason for which it is waiting"`
}
