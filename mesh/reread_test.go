package mesh

import (
	"bytes"
	"reflect"
	"testing"

	"github.com/solovip/solovip/mesh/fresh"
)

// nthReports returns the nth packet of an idle member, which passes on the report of another one.
func nthReports(n uint64) []byte {
	own, other := reportOf("lb01", 2), reportOf("lb02", 2)
	own.Seq, own.Clock = n, int64(200*n)
	other.Seq, other.Clock, other.Made, other.Age = n+7, int64(201*n), fresh.Stamp{Run: 5, At: 202 * n}, 1+n%150
	reports := encodeReports([]passedOn{own, other}).to("w1", ^names(0), nil, false)
	packets, _ := packReports(outgoing{From: "lb01", Yours: &stamp{3, n + 9}}, reports)
	return packets[0]
}

// sameAsParse checks that a rereader makes the same of each message as parse does.
func sameAsParse(t *testing.T, r *rereader, messages ...[]byte) {
	t.Helper()
	for _, b := range messages {
		got, err := r.parse(b)
		if want, wantErr := parse(b); (err == nil) != (wantErr == nil) || !reflect.DeepEqual(got, want) {
			t.Fatalf("%s is read as %+v, %v; want %+v, %v", b, got, err, want, wantErr)
		}
	}
}

func TestRepeatedReportsAreNotDecodedAgain(t *testing.T) {
	var r rereader
	for n := range uint64(200) {
		sameAsParse(t, &r, nthReports(n))
	}
	next := nthReports(1000)
	if n := testing.AllocsPerRun(10, func() { _, _ = r.parse(next) }); n > 2 {
		t.Errorf("a repeated report makes %v allocations", n)
	}
}

func FuzzReread(f *testing.F) {
	usual := nthReports(12)
	for _, other := range []string{
		`"seq":13`, `"seq":0`, `"seq":012`, `"seq":-1`, `"seq":`, `"seq":1.5`, `"seq":18446744073709551616`, `"seq":12,"seq":13`, `"seq":12,"leaving":true`,
	} {
		changed := bytes.Replace(usual, []byte(`"seq":12`), []byte(other), 1)
		f.Add(usual, changed)
		f.Add(changed, usual)
	}
	f.Add([]byte("\x11"+`{"from":"a","reports":[{"node":"a","clock":1,"seq":1}]}`), []byte("\x11"+`{"from":"a","reports":[{"node":"a","clock":2,"seq":3}]}`))
	f.Fuzz(func(t *testing.T, first, second []byte) {
		sameAsParse(t, &rereader{}, first, first, bytes.ReplaceAll(first, []byte(`"seq":1`), []byte(`"seq":2`)), first, first, second, second, first)
	})
}
