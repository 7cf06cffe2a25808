// Package web embeds the browser client. The client is a TypeScript program that uses a node's /v1 API like any other client.
//
// The built client is committed in dist, so Go alone builds the product. After changing the sources in src, run "make web"
// and commit the result. "make test" fails if dist is stale.
package web

import "embed"

// Bundle holds the directory dist.
//
//go:embed all:dist
var Bundle embed.FS
