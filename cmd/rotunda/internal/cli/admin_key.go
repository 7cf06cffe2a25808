package cli

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"rotunda/internal/textfile"
	"rotunda/node/ops/admin"
)

// AdminKeyFile returns the path of this user's key for admin ports, or "" if the user has no home directory.
func AdminKeyFile() string {
	if file := os.Getenv(admin.EnvKeyFile); file != "" {
		return file
	}
	dir, err := os.UserConfigDir()
	if err != nil {
		return ""
	}
	return filepath.Join(dir, "rotunda", "admin.key")
}

// AdminKey returns this user's key, or "" if the default file does not exist.
func AdminKey() (string, error) {
	text, err := textfile.Read(AdminKeyFile())
	if os.Getenv(admin.EnvKeyFile) == "" && (errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission)) { // sudo may keep another user's home
		return "", nil
	} else if err != nil {
		return "", err
	}
	return strings.TrimSpace(string(text)), nil
}
