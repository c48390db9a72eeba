package sim_test

import (
	"crypto/sha256"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"math/rand/v2"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// scrambleSource returns a Go file with a hash in the place of each sentence. Two equal sentences get different hashes.
func scrambleSource(name, source string) (string, error) {
	file, err := parser.ParseFile(token.NewFileSet(), name, source, parser.SkipObjectResolution)
	if err != nil {
		return "", err
	}
	var out strings.Builder
	copied := 0
	for _, literal := range sentencesIn(file) {
		text, err := strconv.Unquote(literal.Value)
		if err != nil {
			return "", err
		}
		start := int(literal.Pos() - file.FileStart)
		place := fmt.Sprintf("%s:%d", name, start)
		out.WriteString(source[copied:start])
		out.WriteString(strconv.Quote(scrambleSentence(place, text)))
		copied = start + len(literal.Value)
	}
	return out.String() + source[copied:], nil
}

// sentencesIn returns the string literals that have a space, in their order. That includes parts of sentences, such as " and ".
func sentencesIn(file *ast.File) (found []*ast.BasicLit) {
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.Field: // its only string is its tag
			return false
		case *ast.ValueSpec:
			return !declaresCodes(n)
		case *ast.BasicLit:
			if n.Kind == token.STRING && strings.Contains(n.Value, " ") {
				found = append(found, n)
			}
		}
		return true
	})
	return found
}

// declaresCodes reports whether the strings of a declaration are codes: values of a named type, or the names of the verdicts.
func declaresCodes(spec *ast.ValueSpec) bool {
	typeName, named := spec.Type.(*ast.Ident)
	typed := named && typeName.Name != "string"
	return typed || spec.Names[0].Name == "verdicts"
}

// letterOrKept matches a single letter, or something longer that has to stay: a verb of package fmt, a placeholder of a table, or the
// command that the simulated operator types when an answer advises it.
var letterOrKept = regexp.MustCompile(`%[-+#.*\[\]\d]*[a-zA-Z%]|\{[\w ]+\}|solovip member reset|[a-zA-Z]`)

// scrambleSentence replaces each letter. The length stays, because it limits how many problems fit into a report.
func scrambleSentence(place, text string) string {
	hash := rand.NewChaCha8(sha256.Sum256([]byte(place + text)))
	return letterOrKept.ReplaceAllStringFunc(text, func(match string) string {
		if len(match) > 1 {
			return match
		}
		return string(rune('a' + hash.Uint64()%26))
	})
}

func TestScrambleChangesOnlySentences(t *testing.T) {
	const source = `package p

const code What = "standby on"

var name, one, other = "script", "holder %[1]s lacks {word 1}", "holder %[1]s lacks {word 1}"
`
	got, err := scrambleSource("p.go", source)
	if err != nil {
		t.Fatal(err)
	}
	hashes := regexp.MustCompile(`"\w{6} %\[1\]s \w{5} \{word 1\}"`).FindAllString(got, -1)
	if len(hashes) != 2 || hashes[0] == hashes[1] || strings.Contains(got, "holder") {
		t.Errorf("want two different hashes, with the verb and the placeholder:\n%s", got)
	}
	if !strings.Contains(got, `"standby on"`) || !strings.Contains(got, `"script"`) {
		t.Errorf("a code has changed:\n%s", got)
	}
}
