package config

// Reports configures the evidence of abuse reports. Use the same values on all core nodes.
type Reports struct {
	// Audio (reports.audio) makes a report keep the reported speaker's last minute, which only operators can play. The page notifies
	// speakers before they unmute. Check that your law and your privacy notice allow it. Default: false.
	Audio bool `yaml:"audio" help:"keep the reported speaker's last minute with a report" example:"true"`
}
