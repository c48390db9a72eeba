package member

import (
	"fmt"
	"io"
	"os"
)

// ReadScript reads a file that is named in the command line of a vrrp_script, so that the caller can see what the script does. The file
// need not be a script: it may be a large log, a device or a pipe. So ReadScript opens only regular files, and returns at most 1 MiB.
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
