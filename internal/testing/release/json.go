package release

import (
	"encoding"
	"encoding/json"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"
	"time"
)

// AddType notes the JSON that the type of v is encoded as: each field by its path, with its type, and with "always"
// if it is never left out.
func (o Offers) AddType(name string, v any) { o.addType(name+" $", reflect.TypeOf(v), nil) }

// addType does the work of AddType. around has the structs that the path leads through.
func (o Offers) addType(path string, t reflect.Type, around []reflect.Type) {
	switch zero := reflect.Zero(t); {
	case slices.Contains(around, t): // it contains itself, and its fields are noted further out
		o.Add(path, "object")
	case t.Kind() == reflect.Pointer:
		o.addType(path, t.Elem(), around)
	case t == reflect.TypeFor[time.Time]():
		o.Add(path, "time")
	case t.Implements(reflect.TypeFor[json.Marshaler]()):
		panic("release: the JSON of " + t.String() + " does not follow from its type: use AddDocument")
	case t.Implements(reflect.TypeFor[encoding.TextMarshaler]()), t.Kind() == reflect.String:
		o.Add(path, "string")
	case t.Kind() == reflect.Bool:
		o.Add(path, "boolean")
	case zero.CanInt(), zero.CanUint():
		o.Add(path, "integer")
	case zero.CanFloat():
		o.Add(path, "number")
	case t.Kind() == reflect.Slice && t.Elem().Kind() == reflect.Uint8:
		o.Add(path, "base64")
	case t.Kind() == reflect.Slice, t.Kind() == reflect.Array:
		o.Add(path, "array")
		o.addType(path+"[]", t.Elem(), around)
	case t.Kind() == reflect.Map:
		o.Add(path, "object")
		o.addType(path+".*", t.Elem(), around)
	case t.Kind() == reflect.Struct:
		o.Add(path, "object")
		o.addFields(path, t, append(around, t))
	default:
		panic("release: the JSON of " + t.String() + " does not follow from its type: use AddDocument")
	}
}

func (o Offers) addFields(path string, t reflect.Type, around []reflect.Type) {
	for f := range t.Fields() {
		name, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		switch {
		case name == "" && f.Anonymous:
			o.addType(path, f.Type, around)
			continue
		case name == "-" || !f.IsExported():
			continue
		case name == "":
			name = f.Name
		}
		if strings.Contains(options, "string") {
			o.Add(path+"."+name, "string")
		} else {
			o.addType(path+"."+name, f.Type, around)
		}
		if !strings.Contains(options, "omit") && f.Type.Kind() != reflect.Pointer {
			o.Add(path+"."+name, "always")
		}
	}
}

// AddDocument notes each field that a JSON text has, by its path, with its type.
func (o Offers) AddDocument(name, text string) error {
	var v any
	if err := json.Unmarshal([]byte(text), &v); err != nil {
		return fmt.Errorf("read the JSON of %s: %w", name, err)
	}
	o.addValue(name+" $", v)
	return nil
}

func (o Offers) addValue(path string, v any) {
	switch v := v.(type) {
	case string:
		o.Add(path, "string")
	case bool:
		o.Add(path, "boolean")
	case float64:
		if v == math.Trunc(v) {
			o.Add(path, "integer")
		} else {
			o.Add(path, "number")
		}
	case []any:
		o.Add(path, "array")
		for _, element := range v {
			o.addValue(path+"[]", element)
		}
	case map[string]any:
		o.Add(path, "object")
		for name, field := range v {
			o.addValue(path+"."+name, field)
		}
	}
}
