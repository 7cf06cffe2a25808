// Package e2e is the harness for tests that need real processes. The tests are in three folders: page has those that use a
// browser, system those that use only processes, and compat those that use earlier releases. Guarantees about loss, order, access
// and recovery time are tested in node/meshtest instead. The package is in a separate module, so that the product does not
// depend on the browser drivers.
//
// Tests whose names start with TestPage run in one process and share their nodes and browsers. Every other test starts its own
// nodes, in a separate process and network namespace.
//
// The tests run bin/rotunda (make build) and Chromium from PATH, unless ROTUNDA_BINARY or ROTUNDA_BROWSER is set. Node
// logs and screenshots are saved in artefacts/e2e.
package e2e
