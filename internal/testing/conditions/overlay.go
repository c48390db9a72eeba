package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// The variables of the environment by which a test binary is steered.
const (
	outVariable    = "SOLOVIP_CONDITION_OUT"    // the number of the condition that is taken out
	recordVariable = "SOLOVIP_CONDITION_RECORD" // a file for the numbers of the conditions that have had an effect
)

// switchSource is added to each package. Its arguments are the package's name and the count of all conditions.
const switchSource = `package %s

import (
	conditionFmt "fmt"
	conditionOS "os"
	conditionAtomic "sync/atomic"
)

var conditionOut = func() int {
	number := -1
	conditionFmt.Sscan(conditionOS.Getenv("` + outVariable + `"), &number)
	return number
}()

var conditionRecord, _ = conditionOS.OpenFile(conditionOS.Getenv("` + recordVariable + `"), conditionOS.O_WRONLY|conditionOS.O_APPEND, 0)

var conditionRecorded [%d]conditionAtomic.Bool

func conditionIs[B ~bool](number int, neutral bool, value B) B {
	if conditionRecord != nil && bool(value) != neutral && !conditionRecorded[number].Swap(true) {
		conditionFmt.Fprintln(conditionRecord, number)
	}
	return value
}
`

// insertion is a text that goes into a file.
type insertion struct {
	offset int
	text   string
}

// switchable returns the insertions around a condition. One that is taken out is not evaluated, as if it had been deleted.
func switchable(number int, c condition) []insertion {
	before := fmt.Sprintf("(conditionOut != %d && conditionIs(%[1]d, false, ", number)
	if c.neutral {
		before = fmt.Sprintf("(conditionOut == %d || conditionIs(%[1]d, true, ", number)
	}
	return []insertion{{c.from, before}, {c.to, "))"}}
}

func insert(source []byte, insertions []insertion) string {
	slices.SortStableFunc(insertions, func(a, b insertion) int { return a.offset - b.offset })
	var text strings.Builder
	copied := 0
	for _, in := range insertions {
		text.Write(source[copied:in.offset])
		text.WriteString(in.text)
		copied = in.offset
	}
	text.Write(source[copied:])
	return text.String()
}

// writeOverlay writes the packages with all their conditions made switchable, so that Go's cache serves each sample. It returns the file
// for Go's flag -overlay.
func writeOverlay(dir string, packages []goPackage, all []condition) (string, error) {
	insertions := map[string][]insertion{}
	for number, c := range all {
		insertions[c.file] = append(insertions[c.file], switchable(number, c)...)
	}
	texts := map[string]string{}
	for file, list := range insertions {
		source, err := os.ReadFile(file)
		if err != nil {
			return "", err
		}
		texts[file] = insert(source, list)
	}
	for _, p := range packages {
		texts[filepath.Join(p.Dir, "condition_switch.go")] = fmt.Sprintf(switchSource, p.Name, len(all))
	}
	replace := map[string]string{}
	for file, text := range texts {
		stand := filepath.Join(dir, fmt.Sprintf("%d.go", len(replace)))
		replace[file] = stand
		if err := os.WriteFile(stand, []byte(text), 0o600); err != nil {
			return "", err
		}
	}
	index, err := json.Marshal(map[string]map[string]string{"Replace": replace})
	if err != nil {
		return "", err
	}
	overlay := filepath.Join(dir, "overlay.json")
	return overlay, os.WriteFile(overlay, index, 0o600)
}
