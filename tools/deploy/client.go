package main

import (
	"bytes"
	"fmt"
	"os/exec"
)

// client returns the npm package of the browser client. It is the same file that the nodes serve at /client/v1.tgz.
func (r release) client() ([]byte, error) {
	var stderr bytes.Buffer
	c := exec.Command("go", "run", "-trimpath", "-buildvcs=false", "./client/web/npmpack/pack", "client/web/dist/client")
	c.Dir, c.Stderr = r.root, &stderr
	packed, err := c.Output()
	if err != nil {
		return nil, fmt.Errorf("go run: %w\n%s", err, &stderr)
	}
	return packed, nil
}
