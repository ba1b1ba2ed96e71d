package api

import "time"

// Zone is the delegation that the parent zone must have, and whether it has it.
type Zone struct {
	Name        string       `json:"name" example:"gtm.example.com."`
	Parent      string       `json:"parent,omitempty" doc:"Parent zone, if it was found"`
	Serial      uint32       `json:"serial"`
	Signed      bool         `json:"signed,omitempty" doc:"Whether DNSSEC is enabled, so that the parent zone also needs a DS record"`
	NameServers List[NS]     `json:"nameServers" nullable:"false"`
	Lines       List[string] `json:"lines" nullable:"false" doc:"NS and glue records for the parent zone, in zone-file syntax"`
	Check       *ZoneCheck   `json:"check,omitempty" doc:"Result of the last check. Absent until the first check has run"`
}

// NS is one name server of the zone.
type NS struct {
	Name      string       `json:"name"`
	Addresses List[string] `json:"addresses" nullable:"false" doc:"Glue addresses, if the name is inside the zone"`
}

// ZoneCheck is one comparison of the delegation with the name servers' answers.
type ZoneCheck struct {
	At    time.Time       `json:"at"`
	OK    bool            `json:"ok"`
	Asked List[ZoneProbe] `json:"asked" nullable:"false"`
	Text  List[string]    `json:"text" nullable:"false" doc:"Descriptions of the differences"`
	Notes []string        `json:"notes,omitempty" nullable:"false" doc:"Observations that are not errors, such as a signed zone without a DS record"`
	Hosts *HostChecks     `json:"hosts,omitempty" doc:"Checks of the public host names, which do not affect ok. Only in the response to a requested check."`
}

// HostCheckTime limits the time for all HostChecks. It is less than the default timeout of the command line.
const HostCheckTime = 8 * time.Second

// HostChecks holds the checks of the public host names.
type HostChecks struct {
	OK     bool            `json:"ok" doc:"Whether every result is ok"`
	Checks List[HostCheck] `json:"checks" nullable:"false"`
}

// HostCheck is one check of one host name.
type HostCheck struct {
	Host   string     `json:"host"`
	Check  string     `json:"check" enum:"dns,caa" doc:"Whether the name leads to its profile (dns), or may get a certificate (caa)"`
	Result HostResult `json:"result" enum:"ok,warning,notChecked"`
	Detail string     `json:"detail"`
}

// HostResult is the result of a HostCheck.
type HostResult string

// The results of a HostCheck.
const (
	HostOK         HostResult = "ok"
	HostWarning    HostResult = "warning"
	HostNotChecked HostResult = "notChecked"
)

// ZoneProbe is one query to one server.
type ZoneProbe struct {
	Server    string `json:"server" doc:"Address and port"`
	Role      string `json:"role" enum:"parent,nameServer"`
	Transport string `json:"transport" enum:"udp,tcp"`
	OK        bool   `json:"ok"`
	Detail    string `json:"detail,omitempty"`
}
