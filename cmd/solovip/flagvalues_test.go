package main

import (
	"io"
	"strings"
	"testing"
)

func TestFlagValuesAreReadAsTheyAreMeant(t *testing.T) {
	for _, c := range []struct{ typed, read, said string }{
		{"init --router-id 051 --vip 10.0.0.1 --vip 10.0.0.2", "init --router-id 51 --vip 10.0.0.1 --vip 10.0.0.2", ""},
		{"guard pause --for=1d VI_1", "guard pause --for=24h0m0s VI_1", ""},
		{"handover --to a --to a", "handover --to a --to a", ""},
		{"handover --to a --to b", "handover --to a --to b", "--to is given more than once"},
		{"init --check http://127.0.0.1/ --check tcp://127.0.0.1:25", "", "--check accepts only one URL"},
		{"ok-to-stop --wait soon", "", "is not a duration"},
	} {
		var said strings.Builder
		read, err := readFlagValues(newApp(io.Discard, io.Discard).Commands, append([]string{"x"}, strings.Fields(c.typed)...), &said)
		if err != nil {
			said.WriteString(err.Error())
		}
		got := strings.TrimPrefix(strings.Join(read, " "), "x ")
		if got != c.read || !strings.Contains(said.String(), c.said) || (c.said == "") != (said.Len() == 0) {
			t.Errorf("%q is read as %q, with the message %q", c.typed, got, &said)
		}
	}
}
