package configs

import (
	"fmt"
	"slices"

	"meridian/routing"
)

// NewLocation is a location to add to a service document.
type NewLocation struct {
	Name                string   // display name, such as "West US 2"
	ID                  string   // derived from Name if empty
	Latitude, Longitude *float64 // degrees; nil for well-known cloud regions
	Capacity            int      // expected number of nodes, 1 to 512; 0 if not set
	UnitRPS             int      // requests per second that one node can serve; 0 if unknown
	Zones               []string
	Enabled             bool // if false, the location is added with disableGateway set
}

// AddLocation returns a copy of the bundle with a location appended. It validates only
// the new location's own fields, so the caller must compile the result before using it.
func (b *Bundle) AddLocation(l NewLocation) (*Bundle, error) {
	return b.edited("adding location", func(doc *ServiceDocument) error {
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

// RemoveLocation returns a copy of the bundle without a location. The primary location
// cannot be removed. Compile reports any remaining references to the location.
func (b *Bundle) RemoveLocation(id routing.LocationName) (*Bundle, error) {
	return b.edited("removing location", func(doc *ServiceDocument) error {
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

// ScaleLocation returns a copy of the bundle in which a location has a different
// sku.capacity, which must be between 1 and 512.
func (b *Bundle) ScaleLocation(id routing.LocationName, capacity int) (*Bundle, error) {
	return b.edited("scaling location", func(doc *ServiceDocument) error {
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

// edited returns a copy of the bundle whose document has been modified by edit. Errors
// are prefixed with doing.
func (b *Bundle) edited(doing string, edit func(*ServiceDocument) error) (*Bundle, error) {
	if b.Document == nil {
		return nil, fmt.Errorf("%s: %w", doing, errInvalidDocument)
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

// locationAt returns the index of the location with the given id, or -1.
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
