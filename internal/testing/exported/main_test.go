package main

import (
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

const public = `package a
import "example.com/m/internal/b"
const Limit, hidden = 1, 2
type Moved = b.Inner
type Again = Outer
type Doer interface{ Do() }
type Outer struct {
	*part
	Rows []struct{ Cell int }
	secret b.Inner
}
type part struct {
	*part
	Promoted int
}
func (*part) Lent() {}
func (*Outer) Own() {}
func (Outer) quiet() {}
`

func TestListHasAllThatOthersCanName(t *testing.T) {
	t.Chdir(t.TempDir())
	err := os.CopyFS(".", fstest.MapFS{
		"go.mod":          {Data: []byte("module example.com/m\ngo 1.26\n")},
		"a/a.go":          {Data: []byte(public)},
		"empty/doc.go":    {Data: []byte("package empty")},
		"tests/a_test.go": {Data: []byte("package tests")},
		"internal/b/b.go": {Data: []byte("package b\ntype Inner struct{ Field int }")},
		"cmd/main.go":     {Data: []byte("package main\nvar Flag int\nfunc main() {}")},
	})
	if err != nil {
		t.Fatal(err)
	}
	want := strings.Fields(`./a ./a.Again ./a.Doer ./a.Doer.Do ./a.Limit ./a.Moved ./a.Moved.Field
		./a.Outer ./a.Outer.Lent ./a.Outer.Own ./a.Outer.Promoted ./a.Outer.Rows ./a.Outer.Rows.Cell ./empty`)
	if got, err := list(t.Context()); err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v\nwant %q", got, err, want)
	}
}
