package plans

import "meridian/cluster"

// Writer is the former name of Primary.
func (pl *Plans) Writer() cluster.NodeID { return pl.Primary() }
