package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
)

// condition is a boolean expression that can be taken out of the source.
type condition struct {
	file     string
	line     int
	from, to int // offsets in the file
	text     string
	neutral  bool // the value with which it has no effect
}

func (c condition) String() string { return fmt.Sprintf("%s:%d: %s", c.file, c.line, c.text) }

// finder collects the conditions of one file.
type finder struct {
	positions *token.FileSet
	source    []byte
	found     []condition
}

// conditionsOf returns the conditions of a Go file. One that contains others comes before them.
func conditionsOf(file string) ([]condition, error) {
	source, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	f := finder{positions: token.NewFileSet(), source: source}
	tree, err := parser.ParseFile(f.positions, file, source, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	ast.Inspect(tree, f.visit)
	slices.SortStableFunc(f.found, func(a, b condition) int { return a.from - b.from })
	return f.found, nil
}

func (f *finder) visit(node ast.Node) bool {
	switch n := node.(type) {
	case *ast.GenDecl:
		return n.Tok != token.CONST // a constant cannot be switched while the test runs
	case *ast.BinaryExpr:
		if isLogical(n) {
			f.addOperand(n.X, n.Op)
			f.addOperand(n.Y, n.Op)
		}
	case *ast.IfStmt:
		f.addBranch(n.Cond)
	case *ast.SwitchStmt:
		if n.Tag == nil {
			f.addCases(n.Body)
		}
	}
	return true
}

func (f *finder) addOperand(e ast.Expr, op token.Token) {
	if inner, is := ast.Unparen(e).(*ast.BinaryExpr); is && inner.Op == op {
		return // a && b && c has three operands, and a && b is none of them
	}
	f.add(e, op == token.LAND)
}

func (f *finder) addCases(body *ast.BlockStmt) {
	for _, statement := range body.List {
		if clause, is := statement.(*ast.CaseClause); is {
			for _, e := range clause.List {
				f.addBranch(e)
			}
		}
	}
}

func (f *finder) addBranch(e ast.Expr) {
	if !isLogical(e) {
		f.add(e, false)
	}
}

func (f *finder) add(e ast.Expr, neutral bool) {
	from := f.positions.Position(e.Pos())
	to := f.positions.Position(e.End())
	words := strings.Fields(string(f.source[from.Offset:to.Offset]))
	f.found = append(f.found, condition{
		file: from.Filename, line: from.Line, from: from.Offset, to: to.Offset, text: strings.Join(words, " "), neutral: neutral,
	})
}

func isLogical(e ast.Expr) bool {
	binary, is := ast.Unparen(e).(*ast.BinaryExpr)
	return is && (binary.Op == token.LAND || binary.Op == token.LOR)
}

// draw returns the numbers of the conditions that the options select, in the order of the source.
func draw(all []condition, o options) []int {
	var numbers []int
	for number, c := range all {
		if o.match.MatchString(c.String()) {
			numbers = append(numbers, number)
		}
	}
	if o.sample == 0 || o.sample >= len(numbers) {
		return numbers
	}
	random := rand.New(rand.NewPCG(o.seed, 0))
	random.Shuffle(len(numbers), func(i, j int) { numbers[i], numbers[j] = numbers[j], numbers[i] })
	return slices.Sorted(slices.Values(numbers[:o.sample]))
}
