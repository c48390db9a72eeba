package member

import (
	"fmt"
	"io"
	"os"
)

// ReadScript returns the beginning of a file that a command names, which may also be a device, a pipe or a large log.
func ReadScript(path string) ([]byte, error) {
	const most = 1 << 20
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is not a regular file", path)
	}
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }() // only read
	return io.ReadAll(io.LimitReader(file, most))
}
