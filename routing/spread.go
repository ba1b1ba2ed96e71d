package routing

// spread chooses one of the equally ranked endpoints in members, distributing clients evenly over
// those in the best availability tier. It uses rendezvous hashing of the client subnet, so a
// failure moves only the failed endpoint's clients. Without a client subnet, it chooses at random.
func (c *chooser) spread(members []uint8, k *queryKey, t *Step) option {
	tier := c.topTier(members...)
	if tier == TierOff {
		return off()
	}
	candidates := c.inTier(tier, members)
	options, hashes := c.spreadOptions(candidates)
	i := spreadOver(hashes, k, c.n.seed)
	t.choose(candidates[i], "clients are spread evenly over %d equally ranked endpoints", len(candidates))
	return options[i]
}

func (c *chooser) spreadOptions(candidates []uint8) (options []option, hashes []uint64) {
	options, hashes = make([]option, 0, len(candidates)), make([]uint64, 0, len(candidates))
	for _, e := range candidates {
		options = append(options, c.option(e))
		hashes = append(hashes, c.n.hashes[e])
	}
	return options, hashes
}

// spreadOver picks an endpoint for query k, with equal probability for each. hashes holds the hash
// of each endpoint's name, and the result is an index into it.
func spreadOver(hashes []uint64, k *queryKey, seed uint64) int {
	if !k.hasSubnet {
		return reduceRange(k.hash(seed, saltSlot), len(hashes))
	}
	best, at := uint64(0), 0
	for i, h := range hashes {
		if w := Mix(k.block ^ seed ^ h); w > best {
			best, at = w, i
		}
	}
	return at
}

func spreadTable(c *chooser, members []uint8) *lookupTable {
	candidates := c.inTier(c.topTier(members...), members)
	if len(candidates) == 1 {
		return fixedTable(c.option(candidates[0]))
	}
	p := &lookupTable{kind: tableSpread}
	p.options, p.hashes = c.spreadOptions(candidates)
	return p
}
