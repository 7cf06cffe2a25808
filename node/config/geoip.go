package config

import "rotunda/node/internal/geo"

func (c *Config) checkGeoIP(k *checker) {
	if _, err := geo.ParseRegions(c.GeoIP.Regions); err != nil {
		k.fail("geoip.regions", "%v", err)
	}
	if c.GeoIP.File == "" && len(c.GeoIP.Regions) > 0 {
		k.fail("geoip.regions", "has no effect without geoip.file")
	}
}
