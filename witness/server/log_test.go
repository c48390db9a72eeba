package server

import (
	"strings"
	"testing"

	"github.com/solovip/solovip/internal/testing/await"
)

// With a slow disk etcd warns about each request, and a site has thousands of them in a second.
func TestWarningsDoNotFillTheLog(t *testing.T) {
	l := &await.Log{}
	s, err := New(Config{DataDir: t.TempDir(), ListenClient: []string{"http://127.0.0.1:2379"}, Logger: l.Logger()})
	if err != nil {
		t.Fatal(err)
	}
	s.serving.Store(true)
	log := s.zapLogger()
	for range 1000 {
		log.Warn("apply request took too long")
	}
	log.Warn("another matter")
	if lines := strings.Count(l.String(), "\n"); lines != 2 {
		t.Errorf("%d lines, want one of each kind:\n%s", lines, l)
	}
}
