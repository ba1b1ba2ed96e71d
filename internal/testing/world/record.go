package world

import (
	"regexp"
	"slices"
	"strings"
	"time"
)

// Record holds what a runner observed in a world.
type Record struct {
	// Locations holds the ID of each region's location, such as useast1.
	Locations []string

	// Failover is the detection time plus one TTL. Recovery is the time after a repair by which everything must be
	// normal, including hold-downs and one TTL. The phases During and After need samples later than these times.
	Failover, Recovery time.Duration

	Before, During, After Phase
	Trials                []Trial

	// These fields are optional. Moved is when a name server first stopped returning a broken location to its
	// clients, since the faults began, or 0 if none did.
	Reports              []Report
	Moved, ProbeInterval time.Duration
}

// Phase holds the requests of one phase, and the status of each running node at its end.
type Phase struct {
	Samples  []Sample
	Statuses []Status
}

// Nowhere is the location of a request for which DNS gave no address.
const Nowhere = -1

// Sample is the result of one request on a new connection.
type Sample struct {
	At       time.Duration // start of the request, since the start of its phase
	Client   Client
	Location int // the region of the address that DNS gave, or Nowhere
	OK       bool
}

// Status is the part of a node's status that the laws use. Its JSON keys are those of GET /v1/status, so a runner
// can decode the response into it, and then set Region.
type Status struct {
	Region   int       `json:"-"`
	OK       bool      `json:"ok"`
	Problems []Problem `json:"problems"`
	Causes   []Cause   `json:"causes"`
	Services []Service `json:"services"`
}

// Problem is a problem in a status.
type Problem struct {
	Severity string `json:"severity"`
	Code     string `json:"code"`
	Subject  string `json:"subject"`
	Text     string `json:"text"`
}

// Service holds the states of a service, such as up or down, by location ID.
type Service struct {
	Locations map[string]string `json:"locations"`
}

// state returns the state of the world's only service in a location.
func (s Status) state(location string) string {
	if len(s.Services) == 0 {
		return ""
	}
	return s.Services[0].Locations[location]
}

// Command is a command that a node's status suggests.
type Command struct {
	Region int      // the region of the node
	Args   []string // without the program's name, such as location, disable, useast1
}

// Trial is the result of running a suggested command while the faults last.
type Trial struct {
	Command Command

	// Samples are requests of clients that resolved the name after the command took effect.
	Samples []Sample
}

// Suggested lists the commands in the statuses that change where clients go, once for each node. Commands with a
// placeholder such as NAME are left out, because they leave the choice to the operator.
func Suggested(statuses []Status) []Command {
	const name = `[a-z0-9][a-z0-9./:_-]*[a-z0-9]`
	pattern := regexp.MustCompile(`meridian (location (?:disable|enable) ` + name + `|health release ` + name +
		`|health force ` + name + ` (?:up|down|auto))`)
	var commands []Command
	for _, s := range statuses {
		var seen []string
		for _, p := range s.Problems {
			for _, match := range pattern.FindAllStringSubmatch(p.Text, -1) {
				if !slices.Contains(seen, match[1]) {
					seen = append(seen, match[1])
					commands = append(commands, Command{Region: s.Region, Args: strings.Fields(match[1])})
				}
			}
		}
	}
	return commands
}
