package geo

import (
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"rotunda"
)

// testdata/sample.mmdb is synthetic. It has one documentation network for each vendor's layout:
//
//	192.0.2.0/26       location.latitude, location.longitude   Melbourne
//	192.0.2.64/26      latitude, longitude (float32)           Osaka
//	192.0.2.128/26     lat, lng (text)                         Paris
//	198.51.100.0/26    country.iso_code                        BR
//	198.51.100.64/26   country_code                            JP
//	198.51.100.128/26  country                                 IE
//	203.0.113.0/24     no place
//	2001:db8::/32      country_code                            AU
const sample = "testdata/sample.mmdb"

func TestNearer(t *testing.T) {
	regions, err := ParseRegions([]string{"eu-central 50.1 8.7", "EU-West: ie", "au-east=-33.9,151.2", "sa-east BR"})
	if err != nil {
		t.Fatal(err)
	}
	l, err := Open(sample, regions)
	if err != nil {
		t.Fatal(err)
	}
	nodes := []rotunda.Member{
		{Region: "eu-central"}, {Region: "eu-west"}, {Region: "au-east"}, {Region: "sa-east"}, {Region: "unknown"},
		{Region: "ap-northeast", Addresses: rotunda.Addresses{Gossip: "198.51.100.70:7946"}},
	}
	for client, want := range map[string]rotunda.Region{
		"192.0.2.1": "au-east", "::ffff:192.0.2.1": "au-east", "192.0.2.65": "ap-northeast", "198.51.100.1": "sa-east", "2001:db8::1": "au-east",
		"192.0.2.129":    "", // no node is much nearer to Paris than Frankfurt
		"198.51.100.129": "", // a gain of 1,100 km is too small if only the country is known
		"203.0.113.1":    "", "10.0.0.1": "",
	} {
		if got, ok := l.Nearer(netip.MustParseAddr(client), nodes[0], nodes); got.Region != want || ok != (want != "") {
			t.Errorf("Nearer(%s) = %q, %v; want %q", client, got.Region, ok, want)
		}
	}
	if got, ok := l.Nearer(netip.MustParseAddr("192.0.2.1"), nodes[4], nodes); ok {
		t.Errorf("a node that does not know its own place redirects to %s", got.Region)
	}
	if _, ok := l.Nearer(netip.Addr{}, nodes[0], nodes); ok {
		t.Error("a client without an address is redirected")
	}
}

func TestBadInput(t *testing.T) {
	for _, entry := range []string{"", "eu", "eu XX", "eu 91 0", "eu NaN 0", "eu 50,1 8,7", "e/u DE"} {
		if _, err := ParseRegions([]string{entry}); err == nil {
			t.Errorf("ParseRegions accepts %q", entry)
		}
	}
	file := filepath.Join(t.TempDir(), "city.mmdb.gz")
	if err := os.WriteFile(file, []byte("\x1f\x8b\x08"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(file, nil); err == nil || !strings.Contains(err.Error(), "unpack") {
		t.Errorf("Open of an archive: got %v, want advice to unpack it", err)
	}
}

// An ASN database is valid, but has none of the fields with a location.
func TestDatabaseWithoutLocationsIsRefused(t *testing.T) {
	data, err := os.ReadFile(sample)
	file := filepath.Join(t.TempDir(), "asn.mmdb")
	if err != nil || os.WriteFile(file, []byte(strings.NewReplacer("lat", "asn", "country", "network").Replace(string(data))), 0o600) != nil {
		t.Fatal("cannot copy the sample")
	}
	if _, err := Open(file, nil); err == nil || !strings.Contains(err.Error(), "no locations") {
		t.Errorf("got %v, want a refusal that names the cause", err)
	}
}

func FuzzParseRegions(f *testing.F) {
	f.Add("eu-central 50.1 8.7")
	f.Add("eu-west: IE")
	f.Fuzz(func(t *testing.T, entry string) {
		regions, _ := ParseRegions([]string{entry})
		for region, p := range regions {
			if d := p.kilometres(Point{}); region.Valid() != nil || !(d >= 0 && d < 20_100) {
				t.Errorf("%q gives %q at %v", entry, region, p)
			}
		}
	})
}
