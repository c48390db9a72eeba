package lab

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/solovip/solovip/lab/report"
)

// page is the file for the HTML page. It is created before the runs, so that an error shows at once and
// not after a quarter of an hour. nil means that no page is wanted.
type page struct {
	file string
	temp *os.File // in the same directory; nil: written or dropped
}

// newPage creates the page; an empty name gives none.
func newPage(file string) (*page, error) {
	if file == "" {
		return nil, nil //nolint:nilnil // nil means that no page is wanted
	}
	temp, err := os.CreateTemp(filepath.Dir(file), filepath.Base(file)+".*")
	if err != nil {
		return nil, fmt.Errorf("cannot write the HTML report %s: %w", file, err)
	}
	return &page{file, temp}, nil
}

// write writes the page with the runs, and replaces an older page atomically.
func (p *page) write(runs []*report.Run, ratios []report.Ratio) error {
	if p == nil {
		return nil
	}
	err := errors.Join(report.Page(p.temp, runs, ratios), p.temp.Chmod(0o644))
	if err == nil {
		err = os.Rename(p.temp.Name(), p.file)
	}
	if err != nil {
		return fmt.Errorf("cannot write the HTML report %s: %w", p.file, err)
	}
	err = p.temp.Close()
	p.temp = nil
	return err
}

// drop removes a page that was not written.
func (p *page) drop() {
	if p != nil && p.temp != nil {
		_ = p.temp.Close() // the file is removed anyway
		_ = os.Remove(p.temp.Name())
	}
}
