package own

import (
	"fmt"
	"os"
	"runtime/debug"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

const (
	startTakes = 15 * time.Second // after that a daemon has reached its normal state
	// spareEvery is shorter than the two minutes after which an idle Go program collects garbage, which uses many pages
	// of the program's file again.
	spareEvery = 100 * time.Second
)

// SpareMemory makes this process return unused memory to the kernel from time to time, as long as it runs.
func SpareMemory() {
	go func() {
		for wait := startTakes; ; wait = spareEvery {
			time.Sleep(wait)
			if releaseMemory() != nil {
				return // not essential: the process only uses more memory
			}
		}
	}()
}

// SpareSoon returns the memory of a piece of work that has just ended, such as reading a large configuration.
func SpareSoon() { time.AfterFunc(2*time.Second, debug.FreeOSMemory) }

// releaseMemory returns the free part of the heap, and unmaps the pages of the program's file, unless they are locked. The kernel maps
// sixteen of those at each access, and a start uses most of the program. The pages stay in the page cache, so the
// next access costs only a microsecond.
func releaseMemory() error {
	file, err := programMappings()
	if err != nil {
		return err
	}
	all, err := mappings()
	if err != nil {
		return err
	}
	for _, m := range all {
		if m.file == "" && m.writable {
			// With transparent huge pages, as in Debian, the kernel would fill the gaps of the heap again within a minute. The
			// setting for the whole process is not used, because scripts and guarded services would inherit it.
			_ = m.advise(unix.MADV_NOHUGEPAGE) // a kernel without them refuses
		}
	}
	debug.FreeOSMemory()
	for _, m := range file {
		if !m.writable {
			_ = m.advise(unix.MADV_DONTNEED) // the kernel refuses for pages that are locked
		}
	}
	return nil
}

// mapping is a range of this process's memory, see proc_pid_maps(5).
type mapping struct {
	from, to uintptr
	writable bool
	file     string // empty: it is anonymous
}

// mappings returns all ranges of this process's memory.
func mappings() ([]mapping, error) {
	text, err := os.ReadFile("/proc/self/maps")
	if err != nil {
		return nil, err
	}
	var all []mapping
	for line := range strings.Lines(string(text)) {
		var m mapping
		var access string
		if _, err := fmt.Sscanf(line, "%x-%x %s", &m.from, &m.to, &access); err != nil {
			return nil, err
		}
		if m.writable = strings.Contains(access, "w"); strings.Contains(line, "/") {
			m.file = strings.TrimSuffix(line[strings.IndexByte(line, '/'):], "\n")
		}
		all = append(all, m)
	}
	return all, nil
}

// advise calls madvise(2) for the range.
func (m mapping) advise(advice uintptr) error {
	if _, _, no := unix.Syscall(unix.SYS_MADVISE, m.from, m.to-m.from, advice); no != 0 {
		return no
	}
	return nil
}
