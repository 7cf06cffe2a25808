// Package geo estimates the nearest node from a client's IP address, for players that cannot measure latency. It reads
// GeoIP files in the MaxMind DB format, which may contain coordinates or only countries.
//
// A client is redirected only to a node that is much nearer than the one it contacted. A Locator is safe for concurrent
// use.
package geo

import (
	"fmt"
	"math"
	"net/netip"
	"os"
	"strconv"
	"strings"

	"github.com/oschwald/maxminddb-golang/v2"

	"rotunda"
)

// The target of a redirect must be at least this many kilometres nearer to the client than the node it contacted. 500
// km add about 8 ms of round-trip time. The threshold is higher if only the client's country is known.
const (
	gainMin        = 500
	gainMinCountry = 1500
)

const earthRadius = 6371 // km

// Point is a place on earth, in degrees.
type Point struct{ Latitude, Longitude float64 }

// kilometres returns the great-circle distance to q.
func (p Point) kilometres(q Point) float64 {
	const radians = math.Pi / 180
	a, b := p.Latitude*radians, q.Latitude*radians
	return earthRadius * math.Acos(min(1, max(-1, math.Sin(a)*math.Sin(b)+math.Cos(a)*math.Cos(b)*math.Cos((p.Longitude-q.Longitude)*radians))))
}

// ParseRegions reads entries such as "eu-central 50.1 8.7" (latitude and longitude) or "eu-central DE" (a country code).
func ParseRegions(entries []string) (map[rotunda.Region]Point, error) {
	regions := map[rotunda.Region]Point{}
	for _, entry := range entries {
		words := strings.FieldsFunc(entry, func(r rune) bool { return strings.ContainsRune(" \t:=,", r) })
		if len(words) != 2 && len(words) != 3 {
			return nil, fmt.Errorf("%.80q: want a region with latitude and longitude (eu-central 50.1 8.7) or with a country code (eu-central DE)", entry)
		}
		region := rotunda.Region(strings.ToLower(words[0]))
		p, ok := countries[strings.ToUpper(words[1])]
		if len(words) == 3 {
			p, ok = pointOf(words[1], words[2])
		}
		_, twice := regions[region]
		switch {
		case region.Valid() != nil:
			return nil, fmt.Errorf("%.80q: %w", entry, region.Valid())
		case twice:
			return nil, fmt.Errorf("region %s is listed twice", region)
		case !ok && len(words) == 2:
			return nil, fmt.Errorf("%.80q: unknown country; use a two-letter ISO 3166 code, such as GB for the United Kingdom", entry)
		case !ok:
			return nil, fmt.Errorf("%.80q: want a latitude from -90 to 90 and a longitude from -180 to 180", entry)
		}
		regions[region] = p
	}
	return regions, nil
}

// pointOf parses coordinates given as numbers or strings, and reports whether they are valid.
func pointOf(latitude, longitude any) (Point, bool) {
	lat, err1 := strconv.ParseFloat(fmt.Sprint(latitude), 64)
	lon, err2 := strconv.ParseFloat(fmt.Sprint(longitude), 64)
	return Point{lat, lon}, err1 == nil && err2 == nil && math.Abs(lat) <= 90 && math.Abs(lon) <= 180
}

// Locator looks up addresses in one GeoIP file.
type Locator struct {
	db      *maxminddb.Reader
	regions map[rotunda.Region]Point
}

// Open reads a GeoIP file into memory, so the file may be replaced afterwards. A region that is missing from regions is
// located by the addresses of its nodes.
func Open(file string, regions map[rotunda.Region]Point) (*Locator, error) {
	data, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	db, err := maxminddb.OpenBytes(data)
	if err != nil {
		return nil, fmt.Errorf("%s is not a complete MaxMind DB (.mmdb) file; download it again, or unpack it if it is an archive: %w", file, err)
	}
	l, sampled := &Locator{db, regions}, 0
	for record := range db.Networks() {
		if _, _, ok := locationOf(record); ok {
			return l, nil
		}
		if sampled++; sampled == sampleMax {
			break
		}
	}
	return nil, fmt.Errorf("%s is a database of the type %.80q, which has no locations; use a city or country database", file, db.Metadata.DatabaseType)
}

// sampleMax is how many networks Open searches for one with a location.
const sampleMax = 10_000

// The paths of the location fields in the record layouts of MaxMind and DB-IP, ip-location-db, and IPinfo.
var (
	coordinatePaths = [][2][]any{{{"location", "latitude"}, {"location", "longitude"}}, {{"latitude"}, {"longitude"}}, {{"lat"}, {"lng"}}}
	countryPaths    = [][]any{{"country", "iso_code"}, {"country_code"}, {"country"}}
)

// locate returns an address's location, and how many kilometres nearer a node must be to justify a redirect.
func (l *Locator) locate(address netip.Addr) (p Point, gain float64, ok bool) {
	return locationOf(l.db.Lookup(address.Unmap()))
}

func locationOf(record maxminddb.Result) (p Point, gain float64, ok bool) {
	field := func(path []any) (value any) {
		_ = record.DecodePath(&value, path...) // a field that is missing or has another shape stays nil
		return value
	}
	for _, paths := range coordinatePaths {
		if p, ok := pointOf(field(paths[0]), field(paths[1])); ok {
			return p, gainMin, true
		}
	}
	for _, path := range countryPaths {
		code, _ := field(path).(string)
		if p, ok := countries[strings.ToUpper(code)]; ok {
			return p, gainMinCountry, true
		}
	}
	return Point{}, 0, false
}

// Locate returns a node's location: the one configured for its region, or else that of its gossip address.
func (l *Locator) Locate(m rotunda.Member) (Point, bool) {
	if p, ok := l.regions[m.Region]; ok {
		return p, true
	}
	address, err := netip.ParseAddrPort(m.Addresses.Gossip)
	if err != nil {
		return Point{}, false
	}
	p, _, ok := l.locate(address.Addr())
	return p, ok
}

// Nearer returns the node that is nearest to a client, if it is much nearer than self. ok is false otherwise, and if
// the client or self cannot be located.
func (l *Locator) Nearer(client netip.Addr, self rotunda.Member, nodes []rotunda.Member) (nearest rotunda.Member, ok bool) {
	from, gain, known := l.locate(client)
	here, located := l.Locate(self)
	if !known || !located {
		return nearest, false
	}
	least := from.kilometres(here) - gain
	for _, m := range nodes {
		if there, located := l.Locate(m); located && from.kilometres(there) < least {
			nearest, least, ok = m, from.kilometres(there), true
		}
	}
	return nearest, ok
}
