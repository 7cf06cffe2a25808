package config

import "rotunda/node/geo"

func (c *Config) checkGeoIP(k *checker) {
	if _, err := geo.ParseRegions(c.GeoIP.Regions); err != nil {
		k.fail("geoip.regions", "%v", err)
	}
}
