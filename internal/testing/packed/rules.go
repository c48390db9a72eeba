package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"slices"
	"strings"
	"unicode/utf8"
)

const maxColumns = 140

// rule is a kind of packed code, with its remedy.
type rule string

const (
	longLine  rule = "the line has more than 140 columns, with four for a tab: break it"
	fieldInIf rule = "the first clause of the if sets a field: do that on a line of its own"
	callInIf  rule = "the first clause of the if is a bare call: make it on a line of its own"
	mixed     rule = "&& is mixed with || without parentheses: name a part of the condition, or add them"
)

type finding struct {
	file string
	line int
	rule rule
}

// check returns the packed code in the fresh lines of a file.
func check(file, source string, fresh lines) ([]finding, error) {
	positions := token.NewFileSet()
	tree, err := parser.ParseFile(positions, file, source, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	var found []finding
	note := func(line int, broken rule) {
		f := finding{file, line, broken}
		if fresh.has(line) && !slices.Contains(found, f) {
			found = append(found, f)
		}
	}
	for i, text := range strings.Split(source, "\n") {
		if utf8.RuneCountInString(strings.ReplaceAll(text, "\t", "    ")) > maxColumns {
			note(i+1, longLine)
		}
	}
	for node := range ast.Preorder(tree) {
		switch node := node.(type) {
		case *ast.IfStmt:
			if setsField(node.Init) {
				note(positions.Position(node.If).Line, fieldInIf)
			}
			if _, bare := node.Init.(*ast.ExprStmt); bare {
				note(positions.Position(node.If).Line, callInIf)
			}
		case *ast.BinaryExpr:
			for _, at := range mixedOperators(node) {
				note(positions.Position(at).Line, mixed)
			}
		}
	}
	slices.SortStableFunc(found, func(a, b finding) int { return a.line - b.line })
	return found, nil
}

func setsField(s ast.Stmt) bool {
	switch s := s.(type) {
	case *ast.AssignStmt:
		return slices.ContainsFunc(s.Lhs, isField)
	case *ast.IncDecStmt:
		return isField(s.X)
	}
	return false
}

// isField reports whether an expression is a field, an element of one, or what one points at.
func isField(e ast.Expr) bool {
	switch e := ast.Unparen(e).(type) {
	case *ast.SelectorExpr:
		return true
	case *ast.IndexExpr:
		return isField(e.X)
	case *ast.StarExpr:
		return isField(e.X)
	}
	return false
}

// mixedOperators returns where an || and the bare && in its operands are. Either may be the one on a new line.
func mixedOperators(or *ast.BinaryExpr) []token.Pos {
	if or.Op != token.LOR {
		return nil
	}
	var all []token.Pos
	for _, operand := range []ast.Expr{or.X, or.Y} {
		if and, ok := operand.(*ast.BinaryExpr); ok && and.Op == token.LAND {
			all = append(all, or.OpPos, and.OpPos)
		}
	}
	return all
}
