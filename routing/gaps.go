package routing

import (
	"fmt"
	"iter"
)

// fillGaps calls add for every CIDR block, and for extra blocks that cover the gaps between them.
// The extra blocks get class 0, the class of unknown clients. classes is the number of valid
// ClassIDs.
func fillGaps(blocks iter.Seq[Block], classes int, add func(first uint128, prefixBits int, class ClassID, width int)) error {
	c := gapFiller{classes: classes, width: 32, add: add}
	for b := range blocks {
		if c.width == 32 && !b.Prefix.Addr().Is4() {
			c.finishFamily()
			c.width = 128
		}
		if err := c.addBlock(b); err != nil {
			return err
		}
	}
	if c.width == 32 {
		c.finishFamily()
		c.width = 128
	}
	c.finishFamily()
	return nil
}

// gapFiller tracks the progress of fillGaps through one address family.
type gapFiller struct {
	classes int
	width   int // address length in bits
	add     func(first uint128, prefixBits int, class ClassID, width int)
	next    uint128 // the first address not yet covered
	started bool    // true once a block of this address family has been added
}

// end returns the family's last address plus one. For IPv6, this wraps to 0.
func (c *gapFiller) end() uint128 { return pow2(c.width) }

func (c *gapFiller) addBlock(b Block) error {
	p := b.Prefix
	if !p.IsValid() || p != p.Masked() || p.Addr().BitLen() != c.width || int(b.Class) >= c.classes {
		return fmt.Errorf("client table: block %v of class %d: must be a masked prefix of %d bits and have a class below %d", p, b.Class, c.width, c.classes)
	}
	first := addrToUint128(p.Addr())
	if c.started && (c.next == c.end() || first.less(c.next)) {
		return fmt.Errorf("client table: block %v overlaps an earlier one or is out of order", p)
	}
	if c.next != first {
		c.gap(first)
	}
	c.add(first, p.Bits(), b.Class, c.width)
	c.next, c.started = first.add(pow2(c.width-p.Bits())), true
	return nil
}

// finishFamily covers the rest of the current address family with blocks for unknown clients, and
// resets c for the next family.
func (c *gapFiller) finishFamily() {
	if !c.started || c.next != c.end() {
		c.gap(c.end())
	}
	c.next, c.started = uint128{}, false
}

// gap covers the address range [c.next, to) with CIDR blocks for unknown clients (class 0). The
// range must not be empty.
func (c *gapFiller) gap(to uint128) {
	for {
		size := min(c.next.trailingZeros(), c.width)
		if left := to.sub(c.next); left != (uint128{}) {
			size = min(size, left.bitLen()-1)
		}
		c.add(c.next, c.width-size, 0, c.width)
		if c.next = c.next.add(pow2(size)); c.next == to {
			return
		}
	}
}
