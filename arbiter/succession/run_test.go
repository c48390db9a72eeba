package succession_test

import (
	"encoding/json"
	"slices"
	"testing"

	"github.com/solovip/solovip/arbiter/succession"
)

func TestWhomARecordKeepsOut(t *testing.T) {
	var run succession.Run
	cleared := map[string]succession.Mark{}
	runs := func(node string, token uint64, alone bool) {
		next := run.Next(node, token, alone)
		if !run.At.Before(next.At) {
			t.Errorf("%+v does not outrank %+v", next, run)
		}
		run, cleared[node] = next, next.At
	}
	for _, step := range []struct {
		what string
		do   func()
		out  []string
	}{
		{"the first run", func() { runs("a", 1, false) }, nil},
		{"the same node again", func() { runs("a", 2, false) }, nil},
		{"a successor", func() { runs("b", 5, false) }, []string{"a"}},
		{"a third node", func() { runs("c", 6, false) }, []string{"a", "b"}},
		{"one is cleared", func() { cleared["a"] = run.At }, []string{"b"}},
		{"it stays cleared, even if the tokens are lost", func() { runs("c", 1, false) }, []string{"b"}},
		{"the holder goes on alone", func() { runs("c", 1, true) }, []string{"a", "b", "new"}},
		{"that outlasts its holding", func() { cleared["b"] = run.At; runs("b", 9, false) }, []string{"a", "c", "new"}},
		{"the holder loses its disk", func() { delete(cleared, "b") }, []string{"a", "b", "c", "new"}},
	} {
		step.do()
		out := slices.DeleteFunc([]string{"a", "b", "c", "new"}, func(node string) bool { return !run.Keeps(node, cleared[node]) })
		if !slices.Equal(out, step.out) {
			t.Errorf("%s: %v are out, want %v", step.what, out, step.out)
		}
	}
}

func TestBooksAreMerged(t *testing.T) {
	first := succession.Run{}.Next("a", 1, false)
	mine := succession.Book{"db": first.Next("b", 2, false), "queue": first}
	merged, news := mine.With(succession.Book{"db": first, "queue": first.Next("c", 3, false)})
	if !news || merged["db"].Node != "b" || merged["queue"].Node != "c" || mine["queue"].Node != "a" {
		t.Errorf("%v, news %t, from %v", merged, news, mine)
	}
	if _, news := merged.With(mine); news {
		t.Error("older records are news")
	}
}

// What is decoded can be sent on, and then says the same.
func FuzzList(f *testing.F) {
	f.Add([]byte(succession.Book{"db": succession.Run{}.Next("a", 1, false).Next("b", 2, false)}.List()))
	f.Add([]byte(`{"db":{"at":{"token":-1}}}`))
	f.Fuzz(func(t *testing.T, text []byte) {
		var first, second succession.List
		if json.Unmarshal(text, &first) != nil {
			return
		}
		sent, err := json.Marshal(first)
		if err == nil {
			err = json.Unmarshal(sent, &second)
		}
		if _, unread := second.Book(); err != nil || unread != nil || first != second {
			t.Errorf("%q became %q: %v, %v", first, second, err, unread)
		}
	})
}
