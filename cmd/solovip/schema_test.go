package main

import (
	"encoding"
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/solovip/solovip/control"
	"github.com/solovip/solovip/internal/testing/golden"
	"github.com/solovip/solovip/status"
)

// TestSchemas makes the JSON schemas from the types, and compares them with those in docs. A field that is missing or new there
// may break somebody's program. lab/stories compares them with what real daemons say.
func TestSchemas(t *testing.T) {
	t.Parallel()
	for file, c := range map[string]struct {
		command string
		object  any
	}{
		"status":  {"solovip status --json", nodeStatus{}},
		"witness": {"solovip status --json, on a witness", control.WitnessSnapshot{}},
		"events":  {"solovip events --json, each line", status.Event{}},
		"explain": {"solovip explain GROUP --json", status.Claim{}},
	} {
		s := schemaOf(reflect.TypeOf(c.object))
		s["$schema"], s["title"] = "https://json-schema.org/draft/2020-12/schema", c.command
		s["description"] = "docs/reference/json.md says what the fields mean. Later versions may add fields."
		text, err := json.MarshalIndent(s, "", "  ")
		if err != nil {
			t.Fatal(err)
		}
		golden.File(t, "../../docs/schema/"+file+".json", string(text)+"\n")
	}
}

// TestOpenAPI describes the API from the very table that the daemons serve. lab/stories holds the answers of real daemons against it.
func TestOpenAPI(t *testing.T) {
	t.Parallel()
	type object = map[string]any
	answer := func(about string, kind string, v any) object {
		return object{"description": about, "content": object{kind: object{"schema": schemaOf(reflect.TypeOf(v))}}}
	}
	paths := object{}
	for _, r := range control.Routes() {
		kind := "application/json"
		if r.Answer == "" {
			kind = "text/plain"
		}
		answers := object{"200": answer("Done", kind, r.Answer), "503": answer("The daemon cannot answer now", "application/json", control.Refusal{})}
		one := object{"summary": r.Summary, "responses": answers}
		var parameters []object
		for _, name := range slices.Sorted(maps.Keys(r.Query)) {
			parameters = append(parameters, object{"name": name, "in": "query", "description": r.Query[name], "schema": object{"type": "string"}})
		}
		switch {
		case r.Path == control.HolderPath:
			parameters = append(parameters, object{"name": "claim", "in": "path", "required": true, "schema": object{"type": "string"}})
			answers["503"], answers["404"] = answer("This host does not hold it", kind, ""), answer("There is no such claim", kind, "")
		case !r.Reads():
			one["requestBody"] = object{"required": true, "content": object{kind: object{"schema": schemaOf(reflect.TypeOf(r.Body))}}}
			answers["409"] = answer("Refused, with the reason", kind, control.Refusal{})
		}
		if parameters != nil {
			one["parameters"] = parameters
		}
		if paths[r.Path] != nil {
			t.Errorf("%s is there twice", r.Path)
		}
		paths[r.Path] = object{strings.ToLower(r.Method): one}
	}
	text, err := json.MarshalIndent(object{
		"openapi": "3.0.3",
		"info": object{
			"title": "solovip", "version": "1",
			"description": "What the daemons answer on the control socket, and on TCP with an api block. docs/reference/json.md says what the fields mean. Later versions may add fields and paths.",
		},
		"servers":    []object{{"url": "https://{host}:9651", "variables": object{"host": object{"default": "localhost"}}}},
		"security":   []object{{"token": []string{}}, {}}, // none: with a certificate
		"components": object{"securitySchemes": object{"token": object{"type": "http", "scheme": "bearer"}}},
		"paths":      paths,
	}, "", "  ")
	if err != nil {
		t.Fatal(err)
	}
	golden.File(t, "../../docs/openapi.json", string(text)+"\n")
}

// schemaOf describes what encoding/json makes of a type, as far as our types use it.
func schemaOf(t reflect.Type) map[string]any {
	switch {
	case t.Kind() == reflect.Pointer:
		return schemaOf(t.Elem())
	case t == reflect.TypeFor[time.Time]():
		return map[string]any{"type": "string", "format": "date-time"}
	case t.Implements(reflect.TypeFor[encoding.TextMarshaler]()):
		return map[string]any{"type": "string"}
	}
	switch t.Kind() { //nolint:exhaustive // the others panic
	case reflect.Struct:
		return objectSchema(t)
	case reflect.Slice:
		return map[string]any{"type": "array", "items": schemaOf(t.Elem())}
	case reflect.Map:
		return map[string]any{"type": "object", "additionalProperties": schemaOf(t.Elem())}
	case reflect.String:
		return map[string]any{"type": "string"}
	case reflect.Bool:
		return map[string]any{"type": "boolean"}
	case reflect.Float64:
		return map[string]any{"type": "number"}
	case reflect.Int, reflect.Int64:
		return map[string]any{"type": "integer"}
	case reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		return map[string]any{"type": "integer", "minimum": 0}
	default:
		panic("no schema for " + t.String())
	}
}

// objectSchema describes a struct. Later versions may add fields, so it forbids none.
func objectSchema(t reflect.Type) map[string]any {
	fields, required := map[string]any{}, []string{}
	for _, f := range reflect.VisibleFields(t) {
		tag := f.Tag.Get("json")
		if tag == "-" || tag == "" && f.Anonymous { // the fields of an embedded struct are visible themselves
			continue
		}
		name, options, _ := strings.Cut(tag, ",")
		if name == "" {
			panic(t.String() + "." + f.Name + " has no name in JSON")
		}
		fields[name] = schemaOf(f.Type)
		if options == "" {
			required = append(required, name)
		}
	}
	slices.Sort(required)
	return map[string]any{"type": "object", "properties": fields, "required": required}
}
