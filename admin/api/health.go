package api

import "time"

// Health is the health of all targets, according to this node.
type Health struct {
	Node     string             `json:"node" doc:"Node that answers"`
	Location string             `json:"location,omitempty" doc:"Location of that node"`
	Prober   Prober             `json:"prober" doc:"Whether this node trusts its own bad news"`
	Targets  List[TargetHealth] `json:"targets" nullable:"false" doc:"Targets that match the request, by id"`
	Total    int                `json:"total" doc:"Targets that match, also those beyond limit"`
}

// Prober is the state of this node's own probing.
type Prober struct {
	State      string          `json:"state" enum:"probing,abstaining,off" doc:"abstaining: most targets and the references fail at once, so verdicts are held"`
	Reason     string          `json:"reason,omitempty" doc:"Why the prober abstains"`
	References List[Reference] `json:"references" nullable:"false" doc:"What must answer for this node to trust its own bad news"`
}

// Reference is one address a prober checks itself against.
type Reference struct {
	Address  string `json:"address" example:"192.0.2.53:53"`
	Answered bool   `json:"answered" doc:"Whether it answered when last asked"`
}

// TargetHealth is the health of one target: one check of one address.
type TargetHealth struct {
	ID       string `json:"id" doc:"Stable identity" example:"shop/us"`
	Profile  string `json:"profile,omitempty" doc:"Profile whose monitor settings are used"`
	Endpoint string `json:"endpoint,omitempty" doc:"Endpoint that stands and falls with the target"`
	Location string `json:"location,omitempty" doc:"Location, when the target is one of our gateways"`
	Host     string `json:"host,omitempty" doc:"Host name that is looked up"`
	Address  string `json:"address,omitempty" doc:"Address that is probed, or was probed last"`
	Check    string `json:"check" doc:"What is asked" example:"HTTPS :443/status"`

	Verdict string    `json:"verdict" enum:"unchecked,up,down" doc:"What holds now, over all observers"`
	Reason  string    `json:"reason" doc:"Cause in one word" example:"timeout_connect"`
	Detail  string    `json:"detail,omitempty" doc:"Cause in full" example:"connecting to 198.51.100.20:443: timed out after 5 s"`
	Since   time.Time `json:"since" doc:"When the verdict was reached"`
	Warm    bool      `json:"warm,omitempty" doc:"The verdict was read from disk and no probe has confirmed it yet"`

	AwaitsRelease bool `json:"awaitsRelease,omitempty" doc:"failback: manual, and the target has recovered"`

	Monitor    MonitorConfig `json:"monitorConfig"`
	LastProbe  *Probe        `json:"lastProbe,omitempty" doc:"Last probe of this node"`
	LastChange *Incident     `json:"lastChange,omitempty" doc:"Timeline of the last change of the verdict"`
	Votes      List[Vote]    `json:"votes" nullable:"false" doc:"What each observing location says"`
}

// Vote is one location's vote on a target.
type Vote struct {
	Location string     `json:"location"`
	Verdict  string     `json:"verdict" enum:"unchecked,up,down,abstains,silent"`
	At       *time.Time `json:"at,omitempty" doc:"When it was last seen"`
}

// Probe is the outcome of one probe.
type Probe struct {
	At      time.Time `json:"at" doc:"When the probe started"`
	OK      bool      `json:"ok"`
	Reason  string    `json:"reason" doc:"Cause in one word; ok on success" example:"status"`
	Detail  string    `json:"detail,omitempty"`
	Status  int       `json:"status,omitempty" doc:"HTTP status, when there was one" example:"503"`
	TotalMs float64   `json:"totalMs" doc:"Duration of the whole probe"`
}

// Incident is the timeline of one change of a verdict.
type Incident struct {
	Target             string       `json:"target"`
	From               string       `json:"from" enum:"unchecked,up,down"`
	To                 string       `json:"to" enum:"unchecked,up,down"`
	Reason             string       `json:"reason"`
	FirstProbe         *time.Time   `json:"firstProbe,omitempty" doc:"First probe that saw it: the first failed one, or the first good one"`
	Verdict            time.Time    `json:"verdict" doc:"When the verdict changed"`
	FirstChangedAnswer *time.Time   `json:"firstChangedAnswer,omitempty" doc:"When this node published the first answer that differs; absent when no answer differs"`
	CachesExpire       *time.Time   `json:"cachesExpire,omitempty" doc:"When the last cached old answer has expired: firstChangedAnswer and the largest TTL of the profiles concerned"`
	Profiles           List[string] `json:"profiles" nullable:"false" doc:"Profiles whose answers changed"`
}

// Released is what releasing a target did.
type Released struct {
	Target  string `json:"target"`
	Node    string `json:"node" doc:"Node whose prober released it"`
	Outcome string `json:"outcome" enum:"up,waiting,unchanged" doc:"up: it came back at once; waiting: it comes back as soon as its probes succeed; unchanged: it was not down"`
	Text    string `json:"text" doc:"The outcome for people"`
}

// ProbeReport describes one probe made on demand, with the bytes exchanged
// where they matter. It changes no verdict.
type ProbeReport struct {
	Target  string       `json:"target"`
	Node    string       `json:"node" doc:"Node that probed"`
	Address string       `json:"address,omitempty" doc:"Address and port that were dialled"`
	Result  Probe        `json:"result"`
	Request string       `json:"request,omitempty" doc:"Request line and headers as sent"`
	TLS     *TLSInfo     `json:"tls,omitempty"`
	Header  List[string] `json:"header" nullable:"false" doc:"Status line and header lines received"`
	Body    string       `json:"body,omitempty" doc:"First 512 bytes of the body, not UTF-8 replaced"`
	Phases  Phases       `json:"phases"`
	Text    string       `json:"text" doc:"The whole report for people"`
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
	Verified   bool         `json:"verified" doc:"Whether chain and name were found good"`
	Error      string       `json:"error,omitempty" doc:"Why not"`
}

// Matrix has every observing location's result for every target, and
// conclusions about rows and columns.
type Matrix struct {
	Observers List[Observer]     `json:"observers" nullable:"false" doc:"Locations that probe, by id"`
	Targets   List[MatrixTarget] `json:"targets" nullable:"false" doc:"Targets that match the request, by id"`
	Total     int                `json:"total" doc:"Targets that match, also those beyond limit"`
}

// Observer is one location that probes.
type Observer struct {
	Location   string       `json:"location"`
	Nodes      List[string] `json:"nodes" nullable:"false" doc:"Names of its probing nodes"`
	State      string       `json:"state" enum:"voting,abstaining,silent"`
	Reason     string       `json:"reason,omitempty"`
	Conclusion string       `json:"conclusion" enum:"ok,observer_cut_off" doc:"observer_cut_off: it finds down most of what others find up"`
	Text       string       `json:"text,omitempty"`
}

// MatrixTarget is one row of the matrix.
type MatrixTarget struct {
	ID         string     `json:"id" example:"shop/us"`
	Verdict    string     `json:"verdict" enum:"unchecked,up,down"`
	Forced     bool       `json:"forced,omitempty" doc:"Whether an operator's verdict counts"`
	Conclusion string     `json:"conclusion" enum:"ok,target_down,path_broken,unknown" doc:"path_broken: some observers reach it and some do not"`
	Text       string     `json:"text,omitempty"`
	Cells      List[Cell] `json:"cells" nullable:"false" doc:"One for each observer that looks at it"`
}

// Cell is one observer's result for one target.
type Cell struct {
	Observer string   `json:"observer" doc:"Id of the location"`
	Verdict  string   `json:"verdict" enum:"unchecked,up,down,abstains,silent"`
	Reason   string   `json:"reason,omitempty" example:"timeout_connect"`
	AgeMs    *float64 `json:"ageMs,omitempty" doc:"Since it was last seen; absent where it never was"`
	Fresh    bool     `json:"fresh" doc:"Whether it counts in the quorum"`
}
