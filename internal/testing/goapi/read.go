package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
)

// api has a description of each name that a program can use, such as "config.Instance.Priority". If the description changes, the
// program may no longer compile. Descriptions call a package by its name, so a package that moves changes only its own entry.
type api map[string]string

// listed is what `go list` says about a package.
type listed struct {
	ImportPath string
	Export     string // the file with the compiled types
	DepOnly    bool
	Module     struct{ Main bool }
}

// readAPI returns the API of some packages of the module in dir.
func readAPI(ctx context.Context, dir string, folders ...string) (api, error) {
	args := append([]string{"list", "-json=ImportPath,Export,DepOnly,Module", "-export", "-deps"}, folders...)
	list := exec.CommandContext(ctx, "go", args...)
	list.Dir, list.Stderr = dir, os.Stderr
	out, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("compile the packages in %s: %w", dir, err)
	}
	w := walker{api: api{}, packages: map[string]listed{}}
	for lines := json.NewDecoder(bytes.NewReader(out)); lines.More(); {
		var p listed
		if err := lines.Decode(&p); err != nil {
			return nil, err
		}
		w.packages[p.ImportPath] = p
	}
	compiled := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) {
		return os.Open(w.packages[path].Export)
	})
	var documented []*types.Package
	for path, p := range w.packages {
		if !p.Module.Main {
			continue
		}
		pkg, err := compiled.Import(path) // also a package that is only exposed, because its constants are not loaded otherwise
		if err != nil {
			return nil, err
		}
		if !p.DepOnly {
			documented = append(documented, pkg)
		}
	}
	for _, pkg := range documented {
		for _, name := range pkg.Scope().Names() {
			if token.IsExported(name) {
				w.add(pkg.Scope().Lookup(name))
			}
		}
	}
	return w.api, nil
}

// walker collects an API by following the types that it mentions.
type walker struct {
	api      api
	packages map[string]listed // by import path
}

// add records an object that is declared at the top level of a package.
func (w walker) add(o types.Object) {
	pkg := o.Pkg()
	name := pkg.Name() + "." + o.Name()
	if _, known := w.api[name]; known {
		return
	}
	w.api[name] = "" // a type may refer to itself
	if isImportable(pkg) {
		w.api[pkg.Name()] = "imported as " + pkg.Path()
	}
	switch o := o.(type) {
	case *types.Const:
		w.api[name] = "the constant " + w.describe(o.Type()) + "(" + o.Val().ExactString() + ")"
	case *types.TypeName:
		if o.IsAlias() {
			w.api[name] = "an alias of " + w.describe(types.Unalias(o.Type()))
		} else {
			w.addType(name, o)
		}
	default:
		w.api[name] = w.describe(o.Type())
	}
}

func isImportable(pkg *types.Package) bool {
	return !slices.Contains(strings.Split(pkg.Path(), "/"), "internal")
}

// addType records a defined type with its fields, methods, constants and implementations.
func (w walker) addType(name string, o *types.TypeName) {
	if fields, isStruct := o.Type().Underlying().(*types.Struct); isStruct {
		w.api[name] = "a struct"
		w.addFields(name, fields)
		if types.Comparable(fields) {
			w.api[name+" =="] = "allowed"
		}
	} else {
		w.api[name] = w.describe(o.Type().Underlying())
	}
	// The second set has only the methods that can be called on a value, which implement more interfaces.
	for _, receiver := range []types.Type{types.NewPointer(o.Type()), o.Type()} {
		for m := range types.NewMethodSet(receiver).Methods() {
			if m.Obj().Exported() {
				w.api[name+"."+m.Obj().Name()] = "a method of " + w.describe(receiver) + ", " + w.describe(m.Type())
			}
		}
	}
	scope := o.Pkg().Scope()
	for _, other := range scope.Names() {
		if token.IsExported(other) && isImportable(o.Pkg()) && isValueOf(scope.Lookup(other), o.Type()) {
			w.add(scope.Lookup(other))
		}
	}
}

// isValueOf reports whether a program needs an object to tell the values of a type apart: it is one of the type's constants, or
// implements the type's interface.
func isValueOf(o types.Object, t types.Type) bool {
	switch o.(type) {
	case *types.Const:
		return o.Type() == t
	case *types.TypeName:
		return types.IsInterface(t) && types.AssignableTo(types.NewPointer(o.Type()), t)
	}
	return false
}

// addFields records the exported fields of a struct, including those that it has from an unexported embedded one.
func (w walker) addFields(name string, fields *types.Struct) {
	for f := range fields.Fields() {
		inner, isStruct := f.Type().Underlying().(*types.Struct)
		switch {
		case f.Exported():
			w.api[name+"."+f.Name()] = w.describe(f.Type())
		case f.Embedded() && isStruct:
			w.addFields(name, inner)
		}
	}
}

// describe returns a type as text, without the names of parameters. It adds the module's own types that it meets to the API.
func (w walker) describe(t types.Type) string {
	switch t := types.Unalias(t).(type) {
	case *types.Named:
		if pkg := t.Obj().Pkg(); pkg != nil && w.packages[pkg.Path()].Module.Main {
			w.add(t.Obj())
		}
		for argument := range t.TypeArgs().Types() {
			w.describe(argument)
		}
	case *types.Signature:
		return fmt.Sprintf("func(%s) (%s), variadic: %t", w.describe(t.Params()), w.describe(t.Results()), t.Variadic())
	case *types.Tuple:
		var parts []string
		for v := range t.Variables() {
			parts = append(parts, w.describe(v.Type()))
		}
		return strings.Join(parts, ", ")
	case *types.Interface:
		var parts []string
		for m := range t.Methods() {
			parts = append(parts, m.Name()+" "+w.describe(m.Type()))
		}
		return "interface{" + strings.Join(parts, "; ") + "}"
	case *types.Struct:
		for f := range t.Fields() {
			w.describe(f.Type())
		}
	case *types.Map:
		w.describe(t.Key())
		w.describe(t.Elem())
	case interface{ Elem() types.Type }: // a pointer, slice, array or channel
		w.describe(t.Elem())
	}
	return types.TypeString(types.Unalias(t), (*types.Package).Name)
}
