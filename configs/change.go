package configs

import (
	"fmt"
	"slices"

	"meridian/routing"
)

// NewLocation is a location to add to a service document.
type NewLocation struct {
	Name                string   // name for people: "West US 2"
	ID                  string   // empty: derived from the name
	Latitude, Longitude *float64 // degrees; nil for well-known cloud regions
	Capacity            int      // number of nodes it should have, 1 .. 512; 0: not set
	UnitRPS             int      // requests per second that one node can serve; 0: unknown
	Zones               []string
	Enabled             bool // false: it takes no clients until it is enabled
}

// AddLocation returns the bundle with an additional location, the last one. The
// result has to be compiled before it is used, like every plan; the error is
// about the fields of the location itself.
func (b *Bundle) AddLocation(l NewLocation) (*Bundle, error) {
	return b.changed("adding location", func(doc *ServiceDocument) error {
		added := LocationDocument{
			Name: l.Name, ID: l.ID, Latitude: l.Latitude, Longitude: l.Longitude, DisableGateway: !l.Enabled, Zones: l.Zones,
			SKU: SKUDocument{Capacity: l.Capacity}, UnitCapacity: UnitCapacityDocument{l.UnitRPS},
		}
		if i := locationAt(doc, added.id()); i >= 0 {
			return fmt.Errorf("location %s already exists as %s; use a different name or id", quote(l.Name), quote(doc.Locations[i].Name))
		}
		doc.Locations = append(doc.Locations, added)
		return nil
	})
}

// RemoveLocation returns the bundle without a location. The primary location
// cannot be removed, and Compile refuses remaining references to the removed
// one.
func (b *Bundle) RemoveLocation(id routing.LocationName) (*Bundle, error) {
	return b.changed("removing location", func(doc *ServiceDocument) error {
		i, err := findLocation(doc, id)
		if err != nil {
			return err
		}
		if doc.Locations[i].Primary {
			return fmt.Errorf("%s is the primary location; make another location primary first", quote(doc.Locations[i].Name))
		}
		doc.Locations = slices.Delete(doc.Locations, i, i+1)
		return nil
	})
}

// ScaleLocation returns the bundle with another capacity for a location, 1 ..
// 512 nodes.
func (b *Bundle) ScaleLocation(id routing.LocationName, capacity int) (*Bundle, error) {
	return b.changed("scaling location", func(doc *ServiceDocument) error {
		i, err := findLocation(doc, id)
		if err != nil {
			return err
		}
		if capacity < 1 {
			return fmt.Errorf("capacity %d must be between 1 and 512; to run no nodes in a location, disable or remove it", capacity)
		}
		doc.Locations[i].SKU.Capacity = capacity
		return nil
	})
}

// changed returns the bundle with an edited document and the same files. doing
// begins the error.
func (b *Bundle) changed(doing string, edit func(*ServiceDocument) error) (*Bundle, error) {
	if b.Document == nil {
		return nil, fmt.Errorf("%s: %w", doing, errBroken)
	}
	doc := b.doc
	doc.Locations = slices.Clone(doc.Locations)
	if err := edit(&doc); err != nil {
		return nil, fmt.Errorf("%s: %w", doing, err)
	}
	data, err := canonical(&doc)
	if err != nil {
		return nil, fmt.Errorf("%s: writing service document: %w", doing, err)
	}
	out, err := NewBundle(bundleName, indented(data), b.read)
	if err == nil && out.Document == nil {
		err = out.r.sorted()
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", doing, err)
	}
	return out, nil
}

// locationAt returns the position of a location; -1 if the document has none
// with that id.
func locationAt(doc *ServiceDocument, id routing.LocationName) int {
	return slices.IndexFunc(doc.Locations, func(l LocationDocument) bool { return id != "" && l.id() == id })
}

func findLocation(doc *ServiceDocument, id routing.LocationName) (int, error) {
	i := locationAt(doc, id)
	if i >= 0 {
		return i, nil
	}
	var names []string
	for _, l := range doc.Locations {
		names = append(names, l.Name)
	}
	return -1, fmt.Errorf("unknown location %s; %s", quote(string(id)), suggest(string(id), names, "locations"))
}
