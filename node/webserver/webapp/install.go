package webapp

import (
	"net/http"
	"sync"

	"rotunda/node/webserver/brand"
)

// workerFile is the service worker. Its URL must not change, because browsers look for updates there.
const workerFile = "sw.js"

// workerPolicy is the Content-Security-Policy of the service worker. The worker loads no scripts, and calls only the origin
// that served it.
const workerPolicy = "default-src 'none'; connect-src 'self'; img-src 'self'; require-trusted-types-for 'script'; trusted-types 'none'"

// appIcons lists the icons of the installed app and of its notifications.
var appIcons = []struct {
	path string
	kind brand.IconKind
	size int
}{
	{"/icons/192.png", brand.PlainIcon, 192},
	{"/icons/512.png", brand.PlainIcon, brand.IconSize},
	{"/icons/maskable.png", brand.MaskableIcon, brand.IconSize},
	{"/icons/badge.png", brand.BadgeIcon, 96},
	{"/apple-touch-icon.png", brand.MaskableIcon, 180}, // iOS shows transparent pixels as black
}

// handleIcons adds the routes of the app icons. Each icon is drawn on its first request.
func handleIcons(mux *http.ServeMux, b brand.Brand) {
	for _, icon := range appIcons {
		drawn := sync.OnceValue(func() *asset { return newAsset(icon.path[1:], b.AppIcon(icon.kind, icon.size)) })
		mux.HandleFunc("GET "+icon.path, func(w http.ResponseWriter, r *http.Request) { drawn().serve(w, r) })
	}
}
