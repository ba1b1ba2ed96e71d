package api

// BGPRoutes lists the routes in a node's node file.
type BGPRoutes struct {
	Routes List[BGPRoute] `json:"routes" nullable:"false"`
}

// BGPRoute says whether a node wants a route to be announced.
type BGPRoute struct {
	Name     string `json:"name" doc:"Name of the static protocol in BIRD"`
	Address  string `json:"address"`
	Kind     string `json:"kind" enum:"gateway,backup,nameServer"`
	Announce bool   `json:"announce" doc:"Whether the route should be announced"`
	Reason   string `json:"reason" doc:"Explanation of the decision"`
	Planned  bool   `json:"planned,omitempty" doc:"The route is withdrawn on purpose, and not because of a fault"`
	Covered  bool   `json:"covered" doc:"Another node announces the address"`
	Enabled  bool   `json:"enabled" doc:"The BGP speaker has said in the last seconds that the route is enabled"`

	SessionDown bool `json:"sessionDown,omitempty" doc:"The BGP speaker has no established session for the route"`
}

// BGPSpeaker is the state of a node's BGP speaker.
type BGPSpeaker struct {
	Routes map[string]bool `json:"routes" maxProperties:"256" doc:"Names of the routes that it has, and whether each is enabled"`

	SessionDown []string `json:"sessionDown,omitempty" maxItems:"256" doc:"Routes without an established session"`
}
