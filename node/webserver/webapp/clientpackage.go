package webapp

import (
	"errors"
	"io/fs"

	"rotunda"
	"rotunda/client/web/npmpack"
)

// addClientPackage adds the client's npm package to assets, unless the bundle has no client.
func addClientPackage(assets map[string]*asset, bundle fs.FS) error {
	client, err := fs.Sub(bundle, "client")
	if err != nil {
		return err
	}
	packed, err := npmpack.Pack(client, rotunda.Version())
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	a := newAsset("client/v1.tgz", packed)
	a.mediaType = "application/gzip"
	a.gzipped = nil // a client that does not decode Content-Encoding would compute a different hash
	assets["/client/v1.tgz"] = a
	return nil
}
