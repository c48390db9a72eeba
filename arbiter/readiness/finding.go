package readiness

import (
	"cmp"
	"slices"
	"strings"
	"unicode"

	"github.com/solovip/solovip/arbiter"
)

// Finding is one problem that would keep a node from serving properly. Subjects fill the placeholders in the text that [Table] has for
// the code, such as the name of a check. Nodes send their findings to each other with [Encode] and [Decode]. A tracker is a script or
// another check whose failure lowers the VRRP priority.
type Finding struct {
	Code     Code
	Subjects [3]string
}

// Found returns a finding with up to three subjects.
func Found(code Code, subjects ...string) Finding {
	f := Finding{Code: code}
	copy(f.Subjects[:], subjects)
	return f
}

// String returns the finding as a clause about its node; empty for the zero Finding.
func (f Finding) String() string {
	if f.Code == "" {
		return ""
	}
	subjects := strings.NewReplacer("{1}", f.Subjects[0], "{2}", f.Subjects[1], "{3}", f.Subjects[2])
	return strings.TrimSpace(subjects.Replace(f.Code.row().Text))
}

// A report has the findings of up to a thousand claims, so each list is bounded.
const (
	maxFindings = 6
	maxSubject  = 200 // bytes
)

func worstFirst(a, b Finding) int { return cmp.Compare(a.Code.row().Level, b.Code.row().Level) }

// nameSeparator is between the names in the last subject of a finding that lowers the priority.
const nameSeparator = ","

// withFurtherNames prepares the first finding of a code for a report, which has room for only one finding per code. If the finding is
// about a tracker, the names of the other failing trackers go into its last subject, so that peers can still compare trackers by name.
// No message shows that subject.
func withFurtherNames(first Finding, all []Finding) Finding {
	// Lowers marks the codes that are about a tracker.
	if !first.Code.row().Lowers {
		return first
	}
	var names []string
	for _, f := range all {
		if name := f.Subjects[0]; f.Code == first.Code && name != first.Subjects[0] && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	first.Subjects[2] = strings.Join(names, nameSeparator)
	return first
}

// Encode returns the findings for a report: the first one of each code, the worst first.
func Encode(all []Finding) arbiter.Findings {
	if len(all) == 0 {
		return ""
	}
	var codes []Code
	var lines []string
	for _, f := range slices.SortedStableFunc(slices.Values(all), worstFirst) {
		if slices.Contains(codes, f.Code) || len(codes) == maxFindings {
			continue
		}
		codes = append(codes, f.Code)
		fields := []string{string(f.Code)}
		for _, subject := range withFurtherNames(f, all).Subjects {
			fields = append(fields, sanitize(subject))
		}
		lines = append(lines, strings.TrimRight(strings.Join(fields, "\t"), "\t"))
	}
	return arbiter.Findings(strings.Join(lines, "\n"))
}

// Decode returns the findings in a report. It accepts any text.
func Decode(list arbiter.Findings) (all []Finding) {
	for line := range strings.SplitSeq(string(list), "\n") {
		if len(all) == maxFindings {
			break
		}
		code, subjects, _ := strings.Cut(line, "\t")
		f := Finding{Code: Code(sanitize(code))}
		if f.Code == "" {
			continue
		}
		for i, subject := range strings.SplitN(subjects, "\t", len(f.Subjects)) {
			f.Subjects[i] = sanitize(subject)
		}
		all = append(all, f)
	}
	return all
}

// sanitize cuts a subject to its limit, and replaces what would end a field or steer a terminal.
func sanitize(subject string) string {
	cut := strings.ToValidUTF8(subject[:min(len(subject), maxSubject)], "")
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, cut)
}
