package main

import (
	"go/types"
	"slices"
	"strings"
)

func isInternal(path string) bool { return slices.Contains(strings.Split(path, "/"), "internal") }

// names returns the folder of a package, and all that the package exports.
func names(folder string, pkg *types.Package) []string {
	all := []string{folder}
	for _, name := range pkg.Scope().Names() {
		object := pkg.Scope().Lookup(name)
		if !object.Exported() {
			continue
		}
		all = append(all, folder+"."+name)
		declared, isType := object.(*types.TypeName)
		if !isType {
			continue
		}
		if declared.IsAlias() && isPublic(declared.Type()) {
			continue // its members are listed where it is defined
		}
		for _, member := range slices.Concat(methods(declared.Type()), fields(declared.Type(), nil)) {
			all = append(all, folder+"."+name+"."+member)
		}
	}
	return all
}

// isPublic reports whether other programs can name a type by its own name.
func isPublic(t types.Type) bool {
	named, ok := types.Unalias(t).(*types.Named)
	return ok && named.Obj().Exported() && !isInternal(named.Obj().Pkg().Path())
}

// methods returns the exported methods of a type, with those of the types that it embeds.
func methods(t types.Type) []string {
	if !types.IsInterface(t) {
		t = types.NewPointer(t)
	}
	var all []string
	for method := range types.NewMethodSet(t).Methods() {
		if method.Obj().Exported() {
			all = append(all, method.Obj().Name())
		}
	}
	return all
}

// fields returns the exported fields of a struct, and those within them that no public type lists. outer has the structs around it.
func fields(t types.Type, outer []*types.Struct) []string {
	s, ok := t.Underlying().(*types.Struct)
	if !ok || slices.Contains(outer, s) {
		return nil
	}
	var all []string
	for field := range s.Fields() {
		if field.Exported() {
			all = append(all, field.Name())
		}
		inner := element(field.Type())
		reachable := field.Exported() || field.Embedded()
		if !reachable || isPublic(inner) {
			continue
		}
		for _, name := range fields(inner, append(outer, s)) {
			if !field.Embedded() {
				name = field.Name() + "." + name
			}
			all = append(all, name)
		}
	}
	return all
}

// element returns what a pointer, slice, map or the like holds, or else the type itself.
func element(t types.Type) types.Type {
	if container, ok := types.Unalias(t).(interface{ Elem() types.Type }); ok {
		return element(container.Elem())
	}
	return t
}
