package configs

import "meridian/routing"

// checkSteering warns about steering settings that cannot have the expected effect.
func (c *compiler) checkSteering(id routing.ProfileID, isService bool) {
	p, at := &c.out.Plan.Profiles[id], c.origins[id].at
	switch {
	case c.origins[id].doc == nil:
	case c.origins[id].doc.Steering == "" && !isService:
		p.Steering = routing.SteeringObserve // the outermost profile decides
	case c.origins[id].doc.Steering == "" && p.Steering == routing.SteeringApply: // a default needs no warning
	case !isService && p.Steering != routing.SteeringObserve:
		c.r.warn(at.key("steering"), "%s has no effect, because this profile is only used inside other profiles; set steering on the outermost profile", p.Steering)
	case p.Steering == routing.SteeringApply && (p.Method == routing.MultiValue || p.Strict) && len(c.children(id)) == 0:
		c.r.warn(at.key("steering"), "apply does not move clients between the endpoints of a MultiValue or strict Geographic profile; it only affects the members of pools")
	case p.Steering == routing.SteeringOff && p.SteerToStandby:
		c.r.warn(at.key("steerToStandby"), "true has no effect, because steering is off")
	}
}
