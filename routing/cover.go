package routing

import (
	"fmt"
	"iter"
)

// cover calls add for every block of a table: those given, and blocks of class
// 0 between them.
func cover(blocks iter.Seq[Block], classes int, add func(first word128, prefixBits int, class ClassID, width int)) error {
	c := covering{classes: classes, width: 32, add: add}
	for b := range blocks {
		if c.width == 32 && !b.Prefix.Addr().Is4() {
			c.close()
			c.width = 128
		}
		if err := c.place(b); err != nil {
			return err
		}
	}
	if c.width == 32 {
		c.close()
		c.width = 128
	}
	c.close()
	return nil
}

// covering is a walk through the space of one address family.
type covering struct {
	classes int
	width   int // bits of an address
	add     func(first word128, prefixBits int, class ClassID, width int)
	next    word128 // the first address not yet covered
	some    bool    // some address is covered
}

// end is the first number after the family's addresses; 2^128 wraps to 0.
func (c *covering) end() word128 { return pow2(c.width) }

func (c *covering) place(b Block) error {
	p := b.Prefix
	if !p.IsValid() || p != p.Masked() || p.Addr().BitLen() != c.width || int(b.Class) >= c.classes {
		return fmt.Errorf("client table: block %v of class %d: must be a masked prefix of %d bits and have a class below %d", p, b.Class, c.width, c.classes)
	}
	first := number(p.Addr())
	if c.some && (c.next == c.end() || first.less(c.next)) {
		return fmt.Errorf("client table: block %v overlaps an earlier one or is out of order", p)
	}
	if c.next != first {
		c.gap(first)
	}
	c.add(first, p.Bits(), b.Class, c.width)
	c.next, c.some = first.add(pow2(c.width-p.Bits())), true
	return nil
}

// close covers the rest of the addresses; the next family begins at its start.
func (c *covering) close() {
	if !c.some || c.next != c.end() {
		c.gap(c.end())
	}
	c.next, c.some = word128{}, false
}

// gap covers the addresses before an end, of which there are some, with aligned
// blocks.
func (c *covering) gap(to word128) {
	for {
		size := min(c.next.trailingZeros(), c.width)
		if left := to.sub(c.next); left != (word128{}) {
			size = min(size, left.bitLen()-1)
		}
		c.add(c.next, c.width-size, 0, c.width)
		if c.next = c.next.add(pow2(size)); c.next == to {
			return
		}
	}
}
