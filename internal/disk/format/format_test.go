package format

import (
	"bytes"
	"encoding/json"
	"reflect"
	"testing"
)

type part struct {
	Name string `json:"name"`
	On   bool   `json:"on,omitempty"`
}

type whole struct {
	Count uint64          `json:"count"`
	Left  bool            `json:"left,omitempty"`
	By    map[string]part `json:"by,omitempty"`
	List  []part          `json:"list,omitempty"`
}

func TestCheck(t *testing.T) {
	for text, refused := range map[string]bool{
		`{"count":1}`:                 false,
		`[{"format":9}]`:              false,
		`{"by":{"format":{}}}`:        false,
		`{"format":2}`:                false,
		`{"format": 3 }`:              false,
		`{"format":4,"count":"many"}`: true,
		`{"format":0}`:                true,
		`{"format":"4.1"}`:            true,
		`{"format":99999999999}`:      true,
	} {
		if is := Refused(Check([]byte(text))); is != refused {
			t.Errorf("%s: refused %t, want %t", text, is, refused)
		}
	}
}

func TestEncode(t *testing.T) {
	for name, c := range map[string]struct {
		former  string
		value   whole
		version Version
		want    string
	}{
		"a new file":            {"", whole{Count: 1}, Current, `{"count":1,"format":3}`},
		"no number":             {`{"count":1,"format":3}`, whole{Count: 2}, Unnumbered, `{"count":2}`},
		"a damaged file":        {`{"new":1,"count":`, whole{}, Unnumbered, `{"count":0}`},
		"an unknown field":      {`{"new": {"a": 18446744073709551615}, "count":1, "format":3}`, whole{Count: 2}, Current, `{"count":2,"new":{"a":18446744073709551615},"format":3}`},
		"a known field ends":    {`{"left":true,"new":1}`, whole{}, Unnumbered, `{"count":0,"new":1}`},
		"in other letters, too": {`{"Left":true,"new":1}`, whole{}, Unnumbered, `{"count":0,"new":1}`},
		"in a map": {
			`{"by":{"a":{"name":"a","new":1},"b":{"name":"b","new":2}}}`,
			whole{By: map[string]part{"a": {"a", true}, "c": {Name: "c"}}},
			Unnumbered, `{"count":0,"by":{"a":{"name":"a","on":true,"new":1},"c":{"name":"c"}}}`,
		},
		"in an array": {
			`{"list":[{"name":"a","new":1},{"name":"b","new":2}]}`,
			whole{List: []part{{Name: "b"}, {Name: "c"}}},
			Unnumbered, `{"count":0,"list":[{"name":"b","new":2},{"name":"c"}]}`,
		},
	} {
		if got, err := Encode(c.value, c.version, []byte(c.former)); err != nil || string(got) != c.want {
			t.Errorf("%s: %s, %v; want %s", name, got, err, c.want)
		}
	}
	if got, err := Encode(whole{}, Current, []byte(`{"format":4}`)); err == nil {
		t.Errorf("a newer text is replaced by %s", got)
	}
}

// Whatever the former text has, the known fields say what the writer has meant, also after one more write.
func FuzzKeep(f *testing.F) {
	f.Add([]byte(`{"count":1,"new":[1],"by":{"a":{"x":1}},"list":[{"name":"b","y":2}]}`), uint64(2), "a")
	f.Add([]byte(`{"LEFT":true,"left":false,"by":null,"z":0}`), uint64(0), "b")
	f.Add([]byte(`{"LEFT":true,"Left":false,"z":0}`), uint64(0), "")
	f.Fuzz(func(t *testing.T, former []byte, count uint64, name string) {
		plain, _ := json.Marshal(whole{Count: count, By: map[string]part{name: {Name: name}}, List: []part{{Name: name}}})
		var want, got whole
		if err := json.Unmarshal(plain, &want); err != nil {
			t.Fatal(err)
		}
		plain, _ = json.Marshal(want)
		text := Keep[whole](former, plain)
		if err := Decode(text, &got); err != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("%s after %s is %s: %v", plain, former, text, err)
		}
		if again := Keep[whole](text, plain); !bytes.Equal(again, text) {
			t.Fatalf("%s becomes %s", text, again)
		}
	})
}
