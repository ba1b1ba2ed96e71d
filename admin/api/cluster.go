package api

import "time"

// Cluster is the state of the other nodes as this node sees it.
type Cluster struct {
	Enabled   bool         `json:"enabled" doc:"Whether the node file has a cluster section"`
	Node      string       `json:"node" doc:"Node that handled this request"`
	Name      string       `json:"name"`
	Label     string       `json:"label,omitempty"`
	Trust     string       `json:"trust,omitempty" enum:"any,pinned"`
	Awareness int          `json:"awareness" doc:"Gossip health score of this node. 0 is healthy, and higher values mean that it is slow to respond"`
	Isolated  bool         `json:"isolated" doc:"Whether this node has had no contact with most locations for 30 s"`
	Members   List[Member] `json:"members" nullable:"false" doc:"Cluster members, sorted by name"`
	Keys      List[KeyUse] `json:"keys" nullable:"false" doc:"Gossip keys and the nodes that have them"`
}

// Member is the gossip state of one node. It does not affect DNS answers.
type Member struct {
	ID      string    `json:"id"`
	Name    string    `json:"name"`
	Address string    `json:"address"`
	State   string    `json:"state" enum:"alive,suspect,dead,left"`
	Since   time.Time `json:"since"`
	UDP     string    `json:"udp" enum:"ok,unreachable,one_way,unknown" doc:"Whether UDP gossip works with this member. one_way means that datagrams pass in only one direction"`
	RTTMs   float64   `json:"rttMs,omitempty"`
}

// KeyUse lists which nodes have a gossip key.
type KeyUse struct {
	Fingerprint string       `json:"fingerprint"`
	Nodes       List[string] `json:"nodes" nullable:"false" doc:"Nodes that can decrypt with this key"`
	Using       List[string] `json:"using" nullable:"false" doc:"Nodes that encrypt with this key"`
	Lacking     List[string] `json:"lacking" nullable:"false" doc:"Registered nodes that do not have this key"`
	Unknown     List[string] `json:"unknown" nullable:"false" doc:"Nodes that did not respond"`
}

// KeyOrder is a request to change the gossip keys on all nodes. Rotate performs add,
// use and remove in sequence, and waits for every registered node to complete each
// step.
type KeyOrder struct {
	Do          string `json:"do" enum:"add,use,remove,rotate"`
	Key         []byte `json:"key,omitempty" maxLength:"44" doc:"For add, a key of 16, 24 or 32 bytes in base64. If it is omitted, a key is generated"`
	Fingerprint string `json:"fingerprint,omitempty" maxLength:"64" doc:"For use and remove, the fingerprint of the key"`
	Reason      string `json:"reason,omitempty" maxLength:"1024"`
}

// Node is one registered node.
type Node struct {
	ID           string       `json:"id" doc:"Permanent ID, derived from the node's public key" example:"0123456789abcdef0123456789abcdef"`
	Name         string       `json:"name" example:"westus2-1"`
	Location     string       `json:"location,omitempty" doc:"Id"`
	Display      string       `json:"locationName,omitempty" example:"West US 2"`
	Zone         string       `json:"zone,omitempty"`
	Roles        List[string] `json:"roles" nullable:"false"`
	State        string       `json:"state" enum:"active,leaving,left,unassigned,duplicate" doc:"Registration state. unassigned means that the node's location is not in the plan, and duplicate that an older node has the same name"`
	Why          string       `json:"why,omitempty" doc:"Explanation of the state"`
	Member       string       `json:"member" enum:"alive,suspect,dead,left,unknown" doc:"Membership state according to gossip. It does not affect DNS answers"`
	Here         bool         `json:"here,omitempty" doc:"Whether this is the node that handled the request"`
	Primary      bool         `json:"primary,omitempty" doc:"Whether the node is the primary"`
	Gossip       string       `json:"gossip,omitempty" doc:"Address"`
	Peer         string       `json:"peer,omitempty" doc:"Address of the peer listener"`
	LoadBalancer string       `json:"loadBalancer,omitempty" doc:"Address of the load balancer through which nodes on other networks reach this node"`
	Gateways     List[string] `json:"gateways" nullable:"false" doc:"Addresses of the node's gateway that are returned in DNS"`
	Version      string       `json:"version" doc:"Meridian version"`
	Registered   time.Time    `json:"registeredAt"`
	Plan         string       `json:"plan,omitempty" doc:"Plan version that the node last reported"`
	LastSeen     *time.Time   `json:"heardAt,omitempty"`
}

// Nodes lists the registered nodes by name.
type Nodes struct {
	Nodes List[Node] `json:"nodes" nullable:"false"`
}

// PromoteOrder is a request to make another node the primary.
type PromoteOrder struct {
	Node   string       `json:"node" minLength:"1" maxLength:"255" doc:"Name or ID of the node to promote"`
	Reason string       `json:"reason" minLength:"1" maxLength:"1024"`
	Bypass List[string] `json:"bypass,omitempty" nullable:"false" maxItems:"8"`
}
