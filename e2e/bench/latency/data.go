package main

import (
	"encoding/csv"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"meridian/routing/geo"
)

type city struct {
	name    string
	country string
	at      geo.Coordinates
}

// dataset holds the round-trip times between some cities.
type dataset struct {
	cities []city
	ms     [][]float64 // by the positions of two cities; 0 if not measured
}

// sameCityMs is the round-trip time within a city.
const sameCityMs = 1

func readDataset(dir string) (*dataset, error) {
	d := &dataset{}
	if err := readCSV(filepath.Join(dir, "cities.csv"), d.addCity); err != nil {
		return nil, err
	}
	for range d.cities {
		d.ms = append(d.ms, make([]float64, len(d.cities)))
	}
	return d, readCSV(filepath.Join(dir, "rtt.csv"), d.addTimes)
}

// readCSV calls add with each row after the header.
func readCSV(path string, add func(header, row []string) error) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	rows, err := csv.NewReader(f).ReadAll()
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	for i := 1; i < len(rows); i++ {
		if err := add(rows[0], rows[i]); err != nil {
			return fmt.Errorf("%s:%d: %w", path, i+1, err)
		}
	}
	return nil
}

func (d *dataset) addCity(_, row []string) error {
	if len(row) != 4 {
		return errors.New("the columns must be city, country, latitude and longitude")
	}
	latitude, err1 := strconv.ParseFloat(row[2], 64)
	longitude, err2 := strconv.ParseFloat(row[3], 64)
	c := city{row[0], row[1], geo.Coordinates{Latitude: latitude, Longitude: longitude}}
	d.cities = append(d.cities, c)
	return errors.Join(err1, err2, c.at.Validate())
}

func (d *dataset) addTimes(header, row []string) error {
	from, err := d.find(row[0])
	if err != nil {
		return err
	}
	for i := 1; i < len(row); i++ {
		to, err := d.find(header[i])
		if err == nil && row[i] != "" {
			d.ms[from][to], err = strconv.ParseFloat(row[i], 64)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (d *dataset) find(name string) (int, error) {
	i := slices.IndexFunc(d.cities, func(c city) bool { return strings.EqualFold(c.name, name) })
	if i < 0 {
		return 0, fmt.Errorf("city %q is not in cities.csv", name)
	}
	return i, nil
}

// roundTrip returns the time between two cities, or 0 if neither direction was measured.
func (d *dataset) roundTrip(from, to int) float64 {
	switch {
	case from == to:
		return sameCityMs
	case d.ms[from][to] > 0:
		return d.ms[from][to]
	}
	return d.ms[to][from]
}
