package api

import "time"

// Cluster is the state of the other nodes as this node sees it.
type Cluster struct {
	Enabled   bool         `json:"enabled" doc:"Whether the node file has a cluster block"`
	Node      string       `json:"node" doc:"Id of the node that answers"`
	Name      string       `json:"name"`
	Label     string       `json:"label,omitempty"`
	Trust     string       `json:"trust,omitempty" enum:"any,pinned"`
	Awareness int          `json:"awareness" doc:"Lifeguard score; 0: healthy"`
	Isolated  bool         `json:"isolated" doc:"No contact to a majority of the registered locations for 30 s"`
	Members   List[Member] `json:"members" nullable:"false" doc:"By name"`
	Keys      List[KeyUse] `json:"keys" nullable:"false" doc:"Gossip keys by fingerprint, and who has them"`
}

// Member is one node as gossip sees it. It affects no answer.
type Member struct {
	ID      string    `json:"id"`
	Name    string    `json:"name"`
	Address string    `json:"address"`
	State   string    `json:"state" enum:"alive,suspect,dead,left"`
	Since   time.Time `json:"since"`
	UDP     string    `json:"udp" enum:"ok,unreachable,one_way,unknown" doc:"one_way: datagrams pass in one direction only"`
	RTTMs   float64   `json:"rttMs,omitempty"`
}

// KeyUse lists which nodes have a gossip key.
type KeyUse struct {
	Fingerprint string       `json:"fingerprint"`
	Nodes       List[string] `json:"nodes" nullable:"false" doc:"Names of nodes that can read with it"`
	Using       List[string] `json:"using" nullable:"false" doc:"Names of nodes that write with it"`
	Lacking     List[string] `json:"lacking" nullable:"false" doc:"Names of registered nodes that do not have it"`
	Unknown     List[string] `json:"unknown" nullable:"false" doc:"Names of nodes that could not be asked"`
}

// KeyOrder changes the gossip keys of all nodes. Rotate is add, use and remove
// one after the other, each after every registered node has completed the one
// before.
type KeyOrder struct {
	Do          string `json:"do" enum:"add,use,remove,rotate"`
	Key         []byte `json:"key,omitempty" maxLength:"44" doc:"With add: 16, 24 or 32 bytes in base64; made here without"`
	Fingerprint string `json:"fingerprint,omitempty" maxLength:"64" doc:"With use and remove"`
	Reason      string `json:"reason,omitempty" maxLength:"1024"`
}

// Node is one registered node.
type Node struct {
	ID         string       `json:"id" doc:"For ever: made of the node's public key" example:"0123456789abcdef0123456789abcdef"`
	Name       string       `json:"name" example:"westus2-1"`
	Location   string       `json:"location,omitempty" doc:"Id"`
	Display    string       `json:"locationName,omitempty" example:"West US 2"`
	Zone       string       `json:"zone,omitempty"`
	Roles      List[string] `json:"roles" nullable:"false"`
	State      string       `json:"state" enum:"active,leaving,left,unassigned,duplicate" doc:"unassigned: its location is not in the plan; duplicate: an older node has its name"`
	Why        string       `json:"why,omitempty" doc:"Reason of the state, for people"`
	Member     string       `json:"member" enum:"alive,suspect,dead,left,unknown" doc:"What gossip says; moves no answer"`
	Here       bool         `json:"here,omitempty" doc:"Whether it is the node that answers"`
	Primary    bool         `json:"primary,omitempty" doc:"Whether it writes the plan"`
	Gossip     string       `json:"gossip,omitempty" doc:"Address"`
	Peer       string       `json:"peer,omitempty" doc:"Address of the peer listener"`
	Gateways   List[string] `json:"gateways" nullable:"false" doc:"Addresses DNS answers for its gateway"`
	Version    string       `json:"version" doc:"Of the program"`
	Registered time.Time    `json:"registeredAt"`
	Plan       string       `json:"plan,omitempty" doc:"Version of the plan it serves, when last seen"`
	LastSeen   *time.Time   `json:"heardAt,omitempty"`
}

// Nodes lists the registered nodes by name.
type Nodes struct {
	Nodes List[Node] `json:"nodes" nullable:"false"`
}

// PromoteOrder makes another node the writer of the plan.
type PromoteOrder struct {
	Node   string       `json:"node" minLength:"1" maxLength:"255" doc:"Name or id"`
	Reason string       `json:"reason" minLength:"1" maxLength:"1024"`
	Bypass List[string] `json:"bypass,omitempty" nullable:"false" maxItems:"8"`
}
