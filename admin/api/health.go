package api

import "time"

// Health is the health of all targets, according to this node.
type Health struct {
	Node     string             `json:"node" doc:"Node that handled this request"`
	Location string             `json:"location,omitempty" doc:"Location of that node"`
	Prober   Prober             `json:"prober" doc:"State of this node's prober"`
	Targets  List[TargetHealth] `json:"targets" nullable:"false" doc:"Matching targets, sorted by ID"`
	Total    int                `json:"total" doc:"Number of matching targets, including those beyond the limit"`
}

// Prober is the state of this node's own probing.
type Prober struct {
	State      string          `json:"state" enum:"probing,abstaining,off" doc:"State of the prober. It abstains from voting while most targets and all references fail at the same time"`
	Reason     string          `json:"reason,omitempty" doc:"Reason that the prober abstains"`
	References List[Reference] `json:"references" nullable:"false" doc:"Addresses that this node checks to verify its own network"`
}

// Reference is one address a prober checks itself against.
type Reference struct {
	Address  string `json:"address" example:"192.0.2.53:53"`
	Answered bool   `json:"answered" doc:"Whether the reference responded to the last check"`
	Ignored  bool   `json:"ignored,omitempty" doc:"Whether the reference is not used, because it belongs to a name server, gateway or node of this cluster"`
}

// TargetHealth is the health of one target: one check of one address.
type TargetHealth struct {
	ID       string `json:"id" doc:"Stable ID of the target" example:"shop/us"`
	Profile  string `json:"profile,omitempty" doc:"Profile whose monitor settings are used"`
	Endpoint string `json:"endpoint,omitempty" doc:"Endpoint whose health depends on this target"`
	Location string `json:"location,omitempty" doc:"Location of the target, if it is a gateway"`
	Host     string `json:"host,omitempty" doc:"Host name that is looked up"`
	Address  string `json:"address,omitempty" doc:"Address that is probed, or was probed last"`
	Check    string `json:"check" doc:"Protocol, port and path of the probe" example:"HTTPS :443/status"`

	Verdict string    `json:"verdict" enum:"unchecked,up,down" doc:"Health status, as decided by all observers"`
	Reason  string    `json:"reason" doc:"Short code for the cause" example:"timeout_connect"`
	Detail  string    `json:"detail,omitempty" doc:"Description of the cause" example:"connecting to 198.51.100.20:443: timed out after 5 s"`
	Since   time.Time `json:"since" doc:"Time at which the health status changed"`
	Warm    bool      `json:"warm,omitempty" doc:"Whether the health status was restored from disk and has not been confirmed by a probe yet"`

	AwaitsRelease bool       `json:"awaitsRelease,omitempty" doc:"Whether the target has recovered and is waiting for a manual release (failback: manual)"`
	HeldUntil     *time.Time `json:"heldUntil,omitempty" doc:"End of this node's hold-down, if the target passes its probes but stays down because it has been flapping"`

	Monitor    MonitorConfig `json:"monitorConfig"`
	LastProbe  *Probe        `json:"lastProbe,omitempty" doc:"Last probe from this node"`
	LastChange *Incident     `json:"lastChange,omitempty" doc:"Timeline of the last change in health status"`
	Votes      List[Vote]    `json:"votes" nullable:"false" doc:"Vote of each observing location"`

	Addresses List[AddressHealth] `json:"addresses,omitempty" nullable:"false" doc:"Health of each address, if the target is a flattened host name"`
}

// AddressHealth is the health of one address of a flattened host name.
type AddressHealth struct {
	Address   string `json:"address" example:"198.51.100.20"`
	Down      bool   `json:"down" doc:"Whether a quorum finds the address down. It is then left out of DNS answers, unless all addresses of its IP version are down"`
	LastProbe Probe  `json:"lastProbe" doc:"Last probe from this node"`
}

// Vote is one location's vote on a target.
type Vote struct {
	Location string     `json:"location"`
	Verdict  string     `json:"verdict" enum:"unchecked,up,down,abstains,silent,standby"`
	At       *time.Time `json:"at,omitempty" doc:"Time of the observation"`
}

// Probe is the outcome of one probe.
type Probe struct {
	At      time.Time `json:"at" doc:"Start time of the probe"`
	OK      bool      `json:"ok"`
	Reason  string    `json:"reason" doc:"Short code for the cause, or ok" example:"status"`
	Detail  string    `json:"detail,omitempty"`
	Status  int       `json:"status,omitempty" doc:"HTTP status, if there was a response" example:"503"`
	TotalMs float64   `json:"totalMs" doc:"Duration of the whole probe"`

	Load      string `json:"load,omitempty" doc:"Value of the response header Meridian-Load"`
	LoadError string `json:"loadError,omitempty" doc:"Reason that a value in that header is ignored"`
}

// Incident is the timeline of one change in health status.
type Incident struct {
	Target             string       `json:"target"`
	From               string       `json:"from" enum:"unchecked,up,down"`
	To                 string       `json:"to" enum:"unchecked,up,down"`
	Reason             string       `json:"reason"`
	FirstProbe         *time.Time   `json:"firstProbe,omitempty" doc:"Time of the first probe that detected the change"`
	Verdict            time.Time    `json:"verdict" doc:"Time at which the health status changed"`
	FirstChangedAnswer *time.Time   `json:"firstChangedAnswer,omitempty" doc:"Time at which this node's DNS answers changed. Absent if they did not change"`
	CachesExpire       *time.Time   `json:"cachesExpire,omitempty" doc:"Time by which all cached copies of the old answer have expired"`
	Profiles           List[string] `json:"profiles" nullable:"false" doc:"Profiles whose answers changed"`
}

// Released is the result of releasing a target.
type Released struct {
	Target  string `json:"target"`
	Node    string `json:"node" doc:"Node whose prober released the target"`
	Outcome string `json:"outcome" enum:"up,waiting,unchanged" doc:"Effect of the release. up means that the target is up again, waiting that it will be once its probes succeed, and unchanged that it was not down"`
	Text    string `json:"text" doc:"The result as a sentence"`
}

// ProbeReport describes an on-demand probe, including the bytes exchanged where
// relevant. Such a probe does not change the health status.
type ProbeReport struct {
	Target  string       `json:"target"`
	Node    string       `json:"node" doc:"Node that probed"`
	Address string       `json:"address,omitempty" doc:"Address and port that were dialled"`
	Result  Probe        `json:"result"`
	Request string       `json:"request,omitempty" doc:"Request line and headers as sent"`
	TLS     *TLSInfo     `json:"tls,omitempty"`
	Header  List[string] `json:"header" nullable:"false" doc:"Status line and header lines received"`
	Body    string       `json:"body,omitempty" doc:"First 512 bytes of the response body. Invalid UTF-8 is replaced"`
	Phases  Phases       `json:"phases"`
	Text    string       `json:"text" doc:"The whole report as readable text"`
}

// Phases are the durations of a probe's steps; absent steps were not reached.
type Phases struct {
	ResolveMs   float64 `json:"resolveMs,omitempty"`
	ConnectMs   float64 `json:"connectMs,omitempty"`
	TLSMs       float64 `json:"tlsMs,omitempty"`
	FirstByteMs float64 `json:"firstByteMs,omitempty"`
}

// TLSInfo describes the TLS handshake.
type TLSInfo struct {
	Version    string       `json:"version,omitempty" example:"TLS 1.3"`
	Cipher     string       `json:"cipher,omitempty"`
	ServerName string       `json:"serverName,omitempty" doc:"Name sent as SNI"`
	Subject    string       `json:"subject,omitempty"`
	Issuer     string       `json:"issuer,omitempty"`
	Names      List[string] `json:"names" nullable:"false" doc:"Subject alternative names"`
	NotBefore  *time.Time   `json:"notBefore,omitempty"`
	NotAfter   *time.Time   `json:"notAfter,omitempty"`
	Verified   bool         `json:"verified" doc:"Whether the certificate chain and name are valid"`
	Error      string       `json:"error,omitempty" doc:"Reason that verification failed"`
}

// Matrix has every observing location's result for every target, and
// conclusions about rows and columns.
type Matrix struct {
	Observers List[Observer]     `json:"observers" nullable:"false" doc:"Locations that probe, sorted by ID"`
	Targets   List[MatrixTarget] `json:"targets" nullable:"false" doc:"Matching targets, sorted by ID"`
	Total     int                `json:"total" doc:"Number of matching targets, including those beyond the limit"`
}

// Observer is one location that probes.
type Observer struct {
	Location   string       `json:"location"`
	Nodes      List[string] `json:"nodes" nullable:"false" doc:"Names of the location's probing nodes"`
	State      string       `json:"state" enum:"voting,abstaining,silent"`
	Reason     string       `json:"reason,omitempty"`
	Conclusion string       `json:"conclusion" enum:"ok,observer_cut_off" doc:"observer_cut_off if the location cannot reach most of the targets that the others can"`
	Text       string       `json:"text,omitempty"`
}

// MatrixTarget is one row of the matrix.
type MatrixTarget struct {
	ID         string     `json:"id" example:"shop/us"`
	Verdict    string     `json:"verdict" enum:"unchecked,up,down"`
	Forced     bool       `json:"forced,omitempty" doc:"Whether an operator has forced the health status"`
	Conclusion string     `json:"conclusion" enum:"ok,target_down,path_broken,unknown" doc:"Conclusion from the votes. path_broken means that some observers reach the target and others do not"`
	Text       string     `json:"text,omitempty"`
	Cells      List[Cell] `json:"cells" nullable:"false" doc:"Result from each location that probes the target"`
}

// Cell is one observer's result for one target.
type Cell struct {
	Observer string   `json:"observer" doc:"ID of the observing location"`
	Verdict  string   `json:"verdict" enum:"unchecked,up,down,abstains,silent,standby"`
	Reason   string   `json:"reason,omitempty" example:"timeout_connect"`
	AgeMs    *float64 `json:"ageMs,omitempty" doc:"Age of the observation. Absent if there is none"`
	Fresh    bool     `json:"fresh" doc:"Whether the observation is recent enough to count towards the quorum"`
}
