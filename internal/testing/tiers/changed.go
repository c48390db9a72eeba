package main

import (
	"bytes"
	"context"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// changedTests returns the tests that differ between a commit and the working tree, also those in files that git does not know yet.
func changedTests(ctx context.Context, base string) (tests []test, err error) {
	changed, err := git(ctx, "diff", "--name-only", "--diff-filter=d", base, "--", "*_test.go")
	if err != nil {
		return nil, fmt.Errorf("compare the tests with BASE=%s: %w", base, err)
	}
	added, err := git(ctx, "ls-files", "--others", "--exclude-standard", "--", "*_test.go")
	if err != nil {
		return nil, err
	}
	for file := range strings.FieldsSeq(string(changed) + string(added)) {
		before, _ := git(ctx, "show", base+":"+file) // the commit lacks a new file, and all its tests are new
		names, err := changedIn(file, before)
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			tests = append(tests, test{pkg: filepath.Dir(file), name: name})
		}
	}
	return tests, nil
}

// changedIn returns the tests of a file that its earlier text does not have in the same words. If a helper or a table in the file
// has changed, any of its tests may use that, so they all count.
func changedIn(file string, before []byte) (names []string, err error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	positions := token.NewFileSet()
	source, err := parser.ParseFile(positions, file, text, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	for _, decl := range source.Decls {
		words := text[positions.Position(decl.Pos()).Offset:positions.Position(decl.End()).Offset]
		if bytes.Contains(before, words) || isImport(decl) {
			continue
		}
		name, isTest := testName(decl)
		if !isTest {
			return testsIn(source), nil
		}
		names = append(names, name)
	}
	return names, nil
}

func isImport(decl ast.Decl) bool {
	general, isGeneral := decl.(*ast.GenDecl)
	return isGeneral && general.Tok == token.IMPORT
}

// git runs git in the working directory, and returns its standard output.
func git(ctx context.Context, args ...string) ([]byte, error) {
	var complaint strings.Builder
	cmd := exec.CommandContext(ctx, "git", args...)
	cmd.Stderr = &complaint
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("git %s: %w: %s", args[0], err, strings.TrimSpace(complaint.String()))
	}
	return out, nil
}
