package main

import (
	"strings"
	"testing"

	"github.com/solovip/solovip/control"
)

func TestPreviewListsErrorsAsErrorsAndFirst(t *testing.T) {
	preview := control.ReloadPreview{File: "a.conf", Warnings: []string{"a.conf:1:1: odd", "error: a.conf:2:1: wrong"}}
	const want = "error    a.conf:2:1: wrong\nwarning  a.conf:1:1: odd\n"
	if got := previewText(preview, false); !strings.Contains(got, want) {
		t.Errorf("got\n%swant in it\n%s", got, want)
	}
}
