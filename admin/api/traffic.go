package api

import "time"

// Traffic is the recent traffic of name servers and gateways, in intervals of equal
// length.
type Traffic struct {
	Start       time.Time             `json:"start" doc:"Start of the first interval. The data covers the last hour, or the time since this node started"`
	StepSeconds float64               `json:"stepSeconds" example:"10"`
	Locations   List[LocationTraffic] `json:"locations" nullable:"false" doc:"Locations that had DNS answers or requests, sorted by ID"`
}

// LocationTraffic is the traffic of one location. Every list has one number for
// each step, oldest first.
type LocationTraffic struct {
	ID       string         `json:"id" example:"westus2"`
	Answers  List[uint64]   `json:"answers" nullable:"false" doc:"Number of DNS answers from all name servers that contained the location"`
	Requests List[uint64]   `json:"requests" nullable:"false" doc:"Number of client requests that arrived at the location's gateways"`
	Errors   List[uint64]   `json:"errors" nullable:"false" doc:"Number of requests that got a 5xx status or were aborted"`
	Latency  List[*float64] `json:"latencyMs" nullable:"false" doc:"95th percentile of request latency, averaged over gateways and seconds. It is null for intervals without requests"`
}

// Place is a place where clients are: a country, or a state where that is known.
type Place struct {
	Code      string       `json:"code" example:"DE"`
	Latitude  float64      `json:"latitude"`
	Longitude float64      `json:"longitude"`
	Client    string       `json:"client" doc:"An example client network in this place" example:"193.99.144.0/24"`
	Locations List[string] `json:"locations" nullable:"false" doc:"IDs of the locations that this network is sent to. Included only if a profile was given"`
}

// Places lists places by code.
type Places struct {
	Places List[Place] `json:"places" nullable:"false"`
}
