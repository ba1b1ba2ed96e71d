package configs

import "meridian/configs/yamldoc"

// PlaybookDocument lists the steps that move services out of a location, and back.
type PlaybookDocument struct {
	// Unique name of the playbook. It must be a DNS label.
	Name string `json:"name" rule:"required,length=63"`
	// Location that the services leave.
	From string `json:"from" rule:"required,length=255"`
	// Location that becomes active for services with singleActive. Required if there are any.
	To string `json:"to,omitempty" rule:"length=255"`
	// Steps of the way out, in order.
	Steps []PlaybookStepDocument `json:"steps" rule:"required,items=40"`
	// Steps of the way back. Default: the moves of the services without singleActive, in reverse.
	Back []PlaybookStepDocument `json:"back,omitempty" rule:"items=40"`
}

// PlaybookStepDocument is one step of a playbook. It has exactly one key.
type PlaybookStepDocument struct {
	// Services to move. The step ends when their clients are served at the destination.
	Move []string `json:"move,omitempty" rule:"items=2000,length=253"`
	// Question that an operator must approve.
	Approve string `json:"approve,omitempty" rule:"free,length=300"`
	// Services with singleActive whose requests are held until a later step moves them.
	Pause []string `json:"pause,omitempty" rule:"items=200,length=253"`
	// Webhook to call.
	Call *PlaybookCallDocument `json:"call,omitempty"`
}

// PlaybookCallDocument is a POST request, which must get a 2xx response.
type PlaybookCallDocument struct {
	// URL of the webhook (http or https).
	URL string `json:"url" rule:"required,length=2000"`
	// Name of a secret with signing keys, as for a Webhook under notifications.
	Secret string `json:"secret,omitempty" rule:"length=64"`
	// Time limit for the response, between 1s and 1h. Default: 25s.
	Timeout *yamldoc.Duration `json:"timeout,omitempty"`
}
