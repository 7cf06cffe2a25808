// Package e2e contains the tests that need a browser or real processes. Promises about loss, order, access and recovery
// time are tested in node/meshtest instead. The package is in a separate module, so that the product does not depend on
// the browser drivers.
//
// A test whose name starts with TestPage checks what the user sees. These tests run in one process and share their nodes
// and browsers (see sharedNode). Every other test is a system test: it starts its own nodes, in a separate process and
// network namespace.
//
// The tests run bin/rotunda (make build) and Chromium from PATH, unless ROTUNDA_BINARY or ROTUNDA_BROWSER is set. Node
// logs and screenshots are saved in artefacts/e2e.
package e2e
