package syntax

import (
	"cmp"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
)

// includeKeyword reports whether the word is an include keyword, and how strict it is.
func includeKeyword(word string) (strict strictness, ok bool) {
	switch word {
	case "include":
		return strictness{}, true
	case "includer":
		return strictness{readable: true}, true
	case "includem":
		return strictness{readable: true, match: true}, true
	case "includew":
		return strictness{readable: true, match: true, wildcard: true}, true
	case "includeb":
		return strictness{readable: true, brace: true}, true
	case "includea":
		return strictness{readable: true, match: true, wildcard: true, brace: true}, true
	}
	return strictness{}, false
}

// strictness says which problems of an include are errors instead of warnings.
type strictness struct {
	readable bool // a file that was found cannot be read
	match    bool // no file has the given name
	wildcard bool // no file matches the given pattern
	brace    bool // no file matches one of the alternatives in braces
}

// severity returns Error if the strictness forbids the problem, else Warning.
func severity(forbidden bool) Severity {
	if forbidden {
		return Error
	}
	return Warning
}

// inclusion is an include line.
type inclusion struct {
	*lexer
	src     *source
	word    string // include, or a variant
	strict  strictness
	pattern text
}

// include processes an include line. It returns false if t is not one.
func (l *lexer) include(src *source, t text) bool {
	end := strings.IndexAny(t.s, blanks)
	if end < 0 {
		return false
	}
	strict, ok := includeKeyword(t.s[:end])
	if !ok {
		return false
	}
	if l.opt.AllFiles {
		strict.readable, strict.match = true, true
	}
	in := inclusion{l, src, t.s[:end], strict, t.slice(end, len(t.s)).trim()}
	switch names := braces(in.pattern.s); {
	case src.depth+1 > maxIncludeDepth:
		in.add(Error, fmt.Sprintf("includes are nested more than %d files deep", maxIncludeDepth),
			"look for a file that includes itself, directly or through other files")
		l.giveUp()
	case len(names) > maxFiles:
		in.add(Error, fmt.Sprintf("the braces in this include pattern expand to more than %d file names", maxFiles),
			"use a * wildcard instead")
		l.giveUp()
	default:
		in.read(in.find(names))
	}
	return true
}

// add adds a finding about the pattern.
func (in inclusion) add(sev Severity, text, remedy string) {
	pos, via := in.pattern.at(0)
	in.report.Add(Finding{Pos: pos, Via: via, Severity: sev, Width: len([]rune(in.pattern.s)), Text: text, Remedy: remedy})
}

// lacks adds the finding that a file is not read.
func (in inclusion) lacks(strict bool, name, text, remedy string) {
	in.absent = cmp.Or(in.absent, text)
	in.add(severity(strict || in.opt.Vital != nil && in.opt.Vital(name)), text, remedy)
}

// find returns the files that match the alternatives of the pattern.
func (in inclusion) find(alternatives []string) (files []string) {
	pattern := in.pattern.s
	for _, alt := range alternatives {
		got := in.glob(in.src, alt)
		wild := strings.ContainsAny(alt, "*?[")
		switch {
		case len(got) > 0:
		case alt != pattern:
			in.add(severity(in.strict.brace), fmt.Sprintf("%s finds no file %q", in.word, alt), "")
		case wild && in.strict.wildcard:
			in.add(Error, fmt.Sprintf("%s finds no file that matches %q", in.word, pattern), "")
		case !wild:
			remedy := "check the path: a relative path starts at the directory of the file that contains the include line"
			if strings.HasPrefix(pattern, "/") {
				remedy = "create the file, or remove the include"
			}
			if strings.ContainsAny(pattern, `"' `) {
				remedy = "give one file name without quotes, because include treats the whole rest of the line as the name"
			}
			in.lacks(in.strict.match, pattern, fmt.Sprintf("%s finds no file %q", in.word, pattern), remedy)
		}
		files = append(files, got...)
	}
	return files
}

// read makes the files the next sources. After a limit nothing more is read.
func (in inclusion) read(files []string) {
	l, src := in.lexer, in.src
	bottom := len(l.stack)
	for _, name := range files {
		if l.work.searchedTooMuch() {
			break // next reports it
		}
		l.work.lookups++
		full := l.resolve(src, name)
		if slices.ContainsFunc(l.stack[:bottom], func(s *source) bool { return s.path == full && s.next > 0 }) {
			in.add(Error, fmt.Sprintf("%s %s: the file includes itself, so keepalived would read it in an endless loop",
				in.word, name), "remove this include line, or use a pattern that does not match this file")
			if l.circles++; l.circles >= maxCircles {
				l.giveUp()
				return
			}
			continue
		}
		switch skipped := l.skipped(full); {
		case skipped != "" && l.opt.Skips:
			in.lacks(in.strict.readable, name,
				fmt.Sprintf("include %s: this file is skipped, as in keepalived, because it is %s", name, skipped), "")
			continue
		case skipped == executable:
			in.add(Warning, fmt.Sprintf("include %s: the file is executable, so keepalived would skip it, but solovip reads it", name),
				"run chmod -x on the file, or move the file elsewhere if it is not meant to be read")
		}
		switch err := l.open(show(src, name), full, src.depth+1); {
		case remedyFor(err, "") != "":
			in.add(Error, fmt.Sprintf("cannot include %s: %v: the rest of the configuration is not read", name, err),
				remedyFor(err, ""))
			l.giveUp()
			return
		case err != nil:
			in.lacks(in.strict.readable, name, fmt.Sprintf("cannot include %s: %v", name, err), "")
		}
	}
	slices.Reverse(l.stack[bottom:]) // so that the first file is read first
}

const executable = "executable"

// skipped returns why keepalived does not read an included file; empty: it does.
func (l *lexer) skipped(fspath string) string {
	switch info, err := fs.Stat(l.opt.FS, fspath); {
	case err != nil:
	case !info.Mode().IsRegular():
		return "not a regular file"
	case info.Mode()&0o111 != 0:
		return executable
	}
	return ""
}

// exists reports whether a file with that name exists, even if it cannot be read.
func (l *lexer) exists(src *source, name string) bool {
	_, err := fs.Stat(l.opt.FS, l.resolve(src, name))
	return err == nil
}

// resolve returns the path of a file named in src, in the form that io/fs requires.
func (l *lexer) resolve(src *source, name string) string {
	if !path.IsAbs(name) {
		name = path.Join(src.dir(), name)
	}
	if name = strings.TrimPrefix(path.Clean(name), "/"); name != "" {
		return name
	}
	return "."
}

// show returns the name of a file for findings. A relative name is resolved against the name of src.
func show(src *source, name string) string {
	if path.IsAbs(name) {
		return name
	}
	return path.Join(path.Dir(src.name), name)
}

// glob returns the sorted names that match the pattern. They are absolute if the pattern is.
func (l *lexer) glob(src *source, pattern string) []string {
	if !strings.ContainsAny(pattern, "*?[") {
		l.work.lookups++
		if l.exists(src, pattern) {
			return []string{pattern}
		}
		return nil
	}
	names := []string{""}
	if path.IsAbs(pattern) {
		names[0] = "/"
	}
	for part := range strings.SplitSeq(pattern, "/") {
		if part != "" {
			names = l.globPart(src, names, part)
		}
	}
	slices.Sort(names)
	return names
}

// globPart appends part, one element of a pattern, to each of the directories and returns the names that exist.
func (l *lexer) globPart(src *source, dirs []string, part string) []string {
	var out []string
	for _, dir := range dirs {
		if l.work.searchedTooMuch() {
			return nil // next reports it
		}
		l.work.lookups++
		if !strings.ContainsAny(part, "*?[") {
			if name := path.Join(dir, part); l.exists(src, name) {
				out = append(out, name)
			}
			continue
		}
		entries := l.readDir(l.resolve(src, dir))
		l.work.matches += len(entries)
		for _, e := range entries {
			if strings.HasPrefix(e.Name(), ".") && !strings.HasPrefix(part, ".") {
				continue
			}
			if ok, err := path.Match(strings.ReplaceAll(part, "[!", "[^"), e.Name()); ok && err == nil {
				out = append(out, path.Join(dir, e.Name()))
			}
			if len(out) > maxFiles {
				return out
			}
		}
	}
	return out
}

// readDir returns the entries of a directory, which it reads only once. Like glob(3), it treats an unreadable one as empty.
func (l *lexer) readDir(fspath string) []fs.DirEntry {
	entries, known := l.dirs[fspath]
	if known {
		return entries
	}
	entries, err := fs.ReadDir(l.opt.FS, fspath)
	if err != nil {
		entries = nil
	}
	l.dirs[fspath] = entries
	return entries
}

// maxBraces is the maximum number of braces in a pattern, because each one may double the number of alternatives.
const maxBraces = 16

// braces expands alternatives like csh: a{b,c}d becomes abd and acd. They can be nested. A brace without its
// counterpart, and a pattern with more than maxBraces braces, is left unchanged.
func braces(s string) []string {
	open := strings.IndexByte(s, '{')
	if open < 0 || strings.Count(s, "{") > maxBraces {
		return []string{s}
	}
	depth, start := 0, open+1
	var alts []string
	for i := open; i < len(s); i++ {
		switch s[i] {
		case '{':
			depth++
		case ',':
			if depth == 1 {
				alts = append(alts, s[start:i])
				start = i + 1
			}
		case '}':
			depth--
			if depth > 0 {
				continue
			}
			alts = append(alts, s[start:i])
			if len(alts) == 1 {
				return []string{s} // there are no alternatives, so the braces are plain text
			}
			var out []string
			for _, a := range alts {
				for _, whole := range braces(a + s[i+1:]) {
					if len(out) > maxFiles {
						return out
					}
					out = append(out, s[:open]+whole)
				}
			}
			return out
		}
	}
	return []string{s}
}
