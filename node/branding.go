package node

import (
	"errors"

	"rotunda/node/config"
)

// CheckBranding returns an error if link previews cannot show the configured logo. The node starts regardless.
func CheckBranding(cfg config.Config) error {
	if b, _ := cfg.Branding.Open(); b.Logo != nil && b.Raster() == nil {
		return errors.New("branding.logo is an SVG, so link previews and the podcast cover have no logo: set branding.preview_logo to a PNG file")
	}
	return nil
}
