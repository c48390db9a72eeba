package node

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/solovip/solovip/internal/golden"
)

// Traces name a sentence by a code, as in [alive-holds-it], with what was filled in after the code. The words are in one file. A
// sentence that is reworded keeps its code, so only that file changes.
const sentenceFile = "testdata/sentences.golden"

// speakers are the folders whose sentences get into traces.
var speakers = []string{".", "../arbiter", "../fencing", "../permission", "../status", "../vrrp", "../witness"}

// sentence is a text for people, as the source has it.
type sentence struct {
	text, code string
	start      string         // the text up to its first verb of package fmt
	pattern    *regexp.Regexp // has a group for each verb between words
	used       bool
}

// phrasebook has the sentences of the source, the longest first. A nil phrasebook leaves all texts as they are.
type phrasebook struct {
	sentences []*sentence
	known     map[string]string // the results of coded
}

// coded returns the text with codes in place of its sentences.
func (b *phrasebook) coded(text string) string {
	if b == nil {
		return text
	}
	if known, is := b.known[text]; is {
		return known
	}
	result := text
	for _, s := range b.sentences {
		if !strings.Contains(result, s.start) {
			continue
		}
		result = s.pattern.ReplaceAllStringFunc(result, func(found string) string {
			s.used = true
			return "[" + strings.Join(append([]string{s.code}, s.pattern.FindStringSubmatch(found)[1:]...), " ") + "]"
		})
	}
	b.known[text] = result
	return result
}

// phrasebookOf plays the stories once to find their sentences, gives those their codes, and compares them with sentenceFile.
func phrasebookOf(t *testing.T, stories string) *phrasebook {
	t.Helper()
	all := sentencesInSource(t)
	book := &phrasebook{slices.Clone(all), map[string]string{}}
	slices.SortStableFunc(book.sentences, func(a, b *sentence) int { return cmp.Compare(len(b.text), len(a.text)) })
	files, _ := filepath.Glob(stories) // golden.Play reports it if there are none
	for _, file := range files {
		if script, err := os.ReadFile(file); err == nil {
			_, _ = golden.Tell(string(script), &scriptRun{book: book}) // and each story that fails
		}
	}
	clear(book.known)
	former, _ := os.ReadFile(sentenceFile) // without the file all sentences are new
	golden.File(t, sentenceFile, assignCodes(slices.DeleteFunc(all, func(s *sentence) bool { return !s.used }), string(former)))
	return book
}

// assignCodes gives the sentences their former codes, and returns the new content of sentenceFile. If as many sentences are new as
// are gone, they count as reworded.
func assignCodes(used []*sentence, former string) string {
	var gone []string
	taken := map[string]bool{}
	for line := range strings.Lines(former) {
		code, text, _ := strings.Cut(strings.TrimSuffix(line, "\n"), ": ")
		taken[code] = true
		if i := slices.IndexFunc(used, func(s *sentence) bool { return s.text == text }); i >= 0 {
			used[i].code = code
		} else {
			gone = append(gone, code)
		}
	}
	added := slices.DeleteFunc(slices.Clone(used), func(s *sentence) bool { return s.code != "" })
	for i, s := range added {
		if len(added) == len(gone) {
			s.code = gone[i]
			continue
		}
		name := strings.Join(slices.DeleteFunc(word.FindAllString(strings.ToLower(verb.ReplaceAllString(s.text, "")), 7), filler.MatchString), "-")
		s.code = cmp.Or(name, "words")
		for n := 2; taken[s.code]; n++ {
			s.code = fmt.Sprintf("%s-%d", name, n)
		}
		taken[s.code] = true
	}
	var file strings.Builder
	for _, s := range used {
		fmt.Fprintf(&file, "%s: %s\n", s.code, s.text)
	}
	return file.String()
}

var (
	verb     = regexp.MustCompile(`%[-+#.\[\]0-9]*[a-z]`)
	word     = regexp.MustCompile(`[a-z]+`)
	twoWords = regexp.MustCompile(`\pL[,:;]? \pL`)
	filler   = regexp.MustCompile(`^(a|an|and|are|be|is|it|its|of|s|that|the|this)$`)
)

// sentencesInSource returns the strings of the speakers that have two words or more, and all that are passed to a method tell.
func sentencesInSource(t *testing.T) (all []*sentence) {
	t.Helper()
	add := func(n ast.Node, whole bool) {
		literal, is := n.(*ast.BasicLit)
		if !is || literal.Kind != token.STRING {
			return
		}
		text, _ := strconv.Unquote(literal.Value) // the parser has checked it
		text = strings.TrimSpace(text)
		if several := twoWords.MatchString(verb.ReplaceAllString(text, "0")); text != "" && several != whole && !slices.ContainsFunc(all, func(s *sentence) bool { return s.text == text }) {
			all = append(all, newSentence(text, whole))
		}
	}
	for _, folder := range speakers {
		files, _ := filepath.Glob(folder + "/*.go") // the pattern is well-formed
		for _, file := range slices.DeleteFunc(files, func(name string) bool { return strings.HasSuffix(name, "_test.go") }) {
			source, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			for n := range ast.Preorder(source) {
				if call, is := n.(*ast.CallExpr); is && strings.HasSuffix(types.ExprString(call.Fun), ".tell") {
					for _, arg := range call.Args {
						add(arg, true)
					}
				}
				add(n, false)
			}
		}
	}
	return all
}

// newSentence returns the sentence for a string of the source. With whole it is only found where nothing stands beside it.
func newSentence(text string, whole bool) *sentence {
	parts := verb.Split(text, -1)
	parts = slices.DeleteFunc(parts, func(part string) bool { return part == "" })
	parts[0] = strings.TrimLeft(parts[0], " ")
	parts[len(parts)-1] = strings.TrimRight(parts[len(parts)-1], " ")
	s := &sentence{text: text, start: parts[0]}
	for i, part := range parts {
		parts[i] = regexp.QuoteMeta(part)
	}
	pattern := strings.Join(parts, "(.*?)")
	if whole {
		pattern = "^" + pattern + "$"
	}
	s.pattern = regexp.MustCompile(pattern)
	return s
}

func TestRewordedSentenceKeepsItsCode(t *testing.T) {
	used := []*sentence{newSentence("%s is gone", false), newSentence("lb has moved to %s in %v", false)}
	if got, want := assignCodes(used, "gone: %s is gone\nmoved: it went to %s in %v\n"), "gone: %s is gone\nmoved: lb has moved to %s in %v\n"; got != want {
		t.Errorf("the file has:\n%swant:\n%s", got, want)
	}
	book := &phrasebook{used, map[string]string{}}
	if got, want := book.coded("n1 is gone; lb has moved to n2 in 3s"), "n1 [gone]; [moved n2] 3s"; got != want {
		t.Errorf("the trace has %q, want %q", got, want)
	}
}
