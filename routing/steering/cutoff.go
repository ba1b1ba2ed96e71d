package steering

import "meridian/routing"

// A full location turns away the clients whose rank is below its cutoff. Displaced clients have the ranks below
// routing.Slots, and its usual clients the next routing.Slots ranks. It therefore keeps all of its usual clients for
// as long as it has a displaced one to turn away.
const maxCutoff = 2 * routing.Slots

// cutoffs holds the cutoff of each location that turns clients away.
type cutoffs = map[routing.LocationName]uint16

// shares holds the share of clients that DNS moves away from each location.
type shares = map[routing.LocationName]routing.Steered

// shareOf returns the share of clients that a cutoff moves.
func shareOf(cutoff uint16) routing.Steered {
	displaced := min(cutoff, routing.Slots)
	return routing.Steered{Slots: displaced, Spared: displaced - min(cutoff-displaced, displaced)}
}

func sharesOf(c cutoffs) shares {
	out := make(shares, len(c))
	for at, cutoff := range c {
		out[at] = shareOf(cutoff)
	}
	return out
}

// accepted returns the index of the first of c.Choices that does not turn the client away, or -1.
func (c *Client) accepted(moved shares) int {
	for i, at := range c.Choices {
		limit := moved[at].Slots
		if at == c.Usual {
			limit = moved[at].Usual()
		}
		if c.Slot >= limit {
			return i
		}
	}
	return -1
}

// destination returns the location that DNS gives the client. If all turn it away, that is its first choice.
func (c *Client) destination(moved shares) routing.LocationName {
	return c.Choices[max(0, c.accepted(moved))]
}

// Loads returns the requests per second that each location gets from the clients, with the cutoffs that Solve returns.
func Loads(clients []Client, c map[routing.LocationName]uint16) map[routing.LocationName]float64 {
	out, moved := rates{}, sharesOf(c)
	for i := range clients {
		out[clients[i].destination(moved)] += clients[i].Weight
	}
	return out
}

// shedding describes how a full location turns clients away.
type shedding struct {
	cutoff uint16
	// share is the part of its traffic that the cutoff moves, from 1 to routing.Slots.
	share uint16
}

// sheddings returns the shedding of each location that has a cutoff.
func sheddings(clients []Client, c cutoffs) map[routing.LocationName]shedding {
	lost, kept, moved := rates{}, rates{}, sharesOf(c)
	for i := range clients {
		client := &clients[i]
		passed := max(0, client.accepted(moved))
		for _, at := range client.Choices[:passed] {
			lost[at] += client.Weight
		}
		kept[client.Choices[passed]] += client.Weight
	}
	out := make(map[routing.LocationName]shedding, len(c))
	for at, cutoff := range c {
		out[at] = shedding{cutoff, max(1, slots(lost[at]/max(lost[at]+kept[at], minWeight)))}
	}
	return out
}
