package main

import (
	"strings"
	"testing"
)

// A scenario says first which limit it has missed, and then prints more logs than the summary has room for.
func TestTheSummaryKeepsTheStartAndTheEndOfALongFailure(t *testing.T) {
	const verdict, lastLine = "two nodes held the VIP\n", "the logs are kept\n"
	var out strings.Builder
	r := report{out: &out, failed: []remark{{"a TestLong", verdict + strings.Repeat("a line of the log\n", 5000) + lastLine}}}
	r.finish(false)
	for _, want := range []string{"--- FAIL: a TestLong\n" + verdict, " bytes are left out; TESTFLAGS=-v prints them]\n", lastLine} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("the summary lacks %q", want)
		}
	}
	if most := headOfFailure + tailOfFailure + 500; out.Len() > most {
		t.Errorf("the summary has %d bytes, want at most %d", out.Len(), most)
	}
}

func TestTheSummaryPrintsAShortFailureWhole(t *testing.T) {
	text := strings.Repeat("x", headOfFailure+tailOfFailure-1) + "\n"
	var out strings.Builder
	r := report{out: &out, failed: []remark{{"a TestShort", text}}}
	r.finish(false)
	if !strings.Contains(out.String(), "--- FAIL: a TestShort\n"+text+"\n0 passed") {
		t.Errorf("the summary has changed the failure's output:\n%s", out.String())
	}
}
