package steering

import (
	"meridian/routing"
	"meridian/routing/forecast"
)

// A resolver that sends no client subnet can get a different answer each time, so Model simulates
// extra queries for it. maxDraws limits the total number of extra queries.
const maxDraws = 64

// Model reduces asked, the clients that queried a profile, to a sample of about n, and looks up
// where DNS can send each of them. Client.Choices comes from the current routing state. Client.Home
// comes from normal, the routing state with all locations in service.
func Model(current, normal *routing.Snapshot, profile routing.ProfileID, asked []forecast.Clients, n int) (out []Client) {
	var total float64
	asked = forecast.Thin(asked, n)
	for _, a := range asked {
		total += a.Weight
	}
	locations, q := current.Plan().Locations, routing.Query{Profile: profile}
	for _, a := range asked {
		draws := 1
		if q.Client = a.Client; a.Client.Bits == 0 && total > 0 {
			draws += int(float64(min(n, maxDraws)) * a.Weight / total)
		}
		for range draws {
			q.Draw++
			choices, slot := current.SteeringChoices(&q, routing.NoLocation)
			if len(choices) == 0 {
				continue
			}
			homes, _ := normal.SteeringChoices(&q, routing.NoLocation)
			c := Client{Weight: a.Weight / float64(draws), Slot: slot, Home: locations[append(homes, choices[0])[0]].Name}
			if usual := current.UsualLocation(&q); usual != routing.NoLocation {
				c.Usual = locations[usual].Name
			}
			for _, id := range choices {
				c.Choices = append(c.Choices, locations[id].Name)
			}
			out = append(out, c)
		}
	}
	return out
}
