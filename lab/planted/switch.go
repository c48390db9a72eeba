package planted

import (
	"context"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
)

// Building takes much longer than finding most bugs. So all bugs go into one build: a function with a bug gets a second body, and a
// variable of the environment chooses it. Only a bug outside of functions, as in a constant, needs a build of its own.

// chosen is the variable that has the name of the bug.
const chosen = "SOLOVIP_PLANTED"

var errOutside = errors.New("the bug is not within a function")

// Tests builds and runs tests with planted bugs. The present directory has to be two levels below the root.
type Tests struct {
	Dir   string            // for the binaries
	mu    sync.Mutex        // held during a build, so that the next one finds its packages compiled
	built map[string]string // by package
}

// Command returns the command that runs the tests of the bug's Package with that bug alone.
func (t *Tests) Command(ctx context.Context, b Bug, args ...string) (*exec.Cmd, error) {
	dir, err := os.MkdirTemp(t.Dir, "")
	if err != nil {
		return nil, err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	binary := t.built[b.Package()]
	switch _, err = b.bodies(); {
	case errors.Is(err, errOutside):
		binary, err = b.Build(ctx, dir)
	case err == nil && binary == "":
		binary, err = t.buildAll(ctx, dir, b.Package())
	}
	if err != nil {
		return nil, err
	}
	run := exec.CommandContext(ctx, binary, args...)
	run.Dir, run.Env = b.Package(), append(os.Environ(), chosen+"="+b.Name)
	return run, nil
}

// buildAll builds the tests of a package with all bugs that are within functions.
func (t *Tests) buildAll(ctx context.Context, dir, pkg string) (string, error) {
	var all []body
	for _, b := range Bugs {
		bodies, err := b.bodies()
		if err != nil && !errors.Is(err, errOutside) {
			return "", err
		}
		all = append(all, bodies...)
	}
	slices.SortStableFunc(all, func(a, b body) int { return b.at - a.at }) // an insertion moves only what follows it
	files := map[string]string{}
	for _, b := range all {
		if _, there := files[b.file]; !there {
			files[b.file] = b.source
			files[filepath.Join(filepath.Dir(b.file), "planted_bug.go")] = fmt.Sprintf("package %s\n\nimport \"os\"\n\nvar plantedBug = os.Getenv(%q)\n", b.pkg, chosen)
		}
		files[b.file] = files[b.file][:b.at] + b.text + files[b.file][b.at:]
	}
	binary, err := build(ctx, dir, files, []string{"test", "-c", "-vet=off"}, pkg)
	if err != nil {
		return "", err
	}
	if t.built == nil {
		t.built = map[string]string{}
	}
	t.built[pkg] = binary
	return binary, nil
}

// body is the second body of a function.
type body struct {
	file, source, pkg string // the file as it is
	at                int    // where the function's own body begins there
	text              string // the statement that runs the second body
}

// bodies returns the functions that the bug changes.
func (b Bug) bodies() ([]body, error) {
	files, err := b.edited()
	if err != nil {
		return nil, err
	}
	var all []body
	for _, file := range slices.Sorted(maps.Keys(files)) {
		source, err := read(file)
		if err != nil {
			return nil, err
		}
		pkg, rest, sound, err := functions(source)
		_, restNow, planted, errNow := functions(files[file])
		if err := errors.Join(err, errNow); err != nil {
			return nil, fmt.Errorf("%s: %s: %w", b.Name, file, err)
		}
		if rest != restNow {
			return nil, errOutside
		}
		for i, f := range planted {
			if f.body == sound[i].body {
				continue
			}
			call := fmt.Sprintf("return func() %s {%s}()", f.results, f.body)
			if f.results == "" {
				call = fmt.Sprintf("func() {%s}(); return", f.body)
			}
			all = append(all, body{file, source, pkg, sound[i].at, fmt.Sprintf("if plantedBug == %q { %s };", b.Name, call)})
		}
	}
	return all, nil
}

// function is the text of a function's results and body, and the offset of that body.
type function struct {
	results, body string
	at            int
}

// functions returns the package of a source, its text without the bodies of functions, and the functions.
func functions(source string) (pkg, rest string, all []function, err error) {
	file, err := parser.ParseFile(token.NewFileSet(), "", source, parser.SkipObjectResolution)
	if err != nil {
		return "", "", nil, err
	}
	offset := func(p token.Pos) int { return int(p - file.FileStart) }
	var outside strings.Builder
	from := 0
	for _, decl := range file.Decls {
		if d, is := decl.(*ast.FuncDecl); is && d.Body != nil {
			f := function{at: offset(d.Body.Lbrace) + 1}
			if r := d.Type.Results; r != nil {
				f.results = source[offset(r.Pos()):offset(r.End())]
			}
			outside.WriteString(source[from:f.at])
			from = offset(d.Body.Rbrace)
			f.body = source[f.at:from]
			all = append(all, f)
		}
	}
	return file.Name.Name, outside.String() + source[from:], all, nil
}
