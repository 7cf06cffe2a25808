package config

import "cmp"

// Playback configures the reports in which clients describe what they have played. Use the same values on all nodes.
type Playback struct {
	// Reports (playback.reports) is on or off. If it is off, the node discards reports and tells clients to send no more. Hosts and
	// operators then no longer see how well listeners hear. Default: on.
	Reports string `yaml:"reports" help:"accept playback reports from clients: on or off" example:"off" reload:"true"`
}

// Off reports whether the reports are turned off.
func (p Playback) Off() bool { return p.Reports == "off" }

func (c *Config) checkPlayback(k *checker) {
	k.oneOf("playback.reports", cmp.Or(c.Playback.Reports, "on"), "on", "off")
}
