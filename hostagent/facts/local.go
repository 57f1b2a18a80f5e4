package facts

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"volant/internal/lazyregexp"
	"volant/internal/py/pyini"
	"volant/internal/py/pyjson"
	"volant/internal/py/value"
)

// wordPath matches a path that is unchanged by shell word splitting, which ansible-core applies to it.
var wordPath = lazyregexp.New(`^/[A-Za-z0-9_./@:+,=-]*$`)

// local reads facts.d: the output of scripts, the content of other files.
func local(r *run) (*value.Dict, error) {
	found := value.NewDict(0)
	if r.req.FactPath == "" {
		return value.DictOf("local", found), nil
	}
	files, _ := filepath.Glob(r.req.FactPath + "/*.fact")
	files = slices.DeleteFunc(files, func(f string) bool { return strings.HasPrefix(filepath.Base(f), ".") })
	// Find unsupported files before any script runs: after a hand-back, Python would run the script again.
	texts := make(map[string]string, len(files)) // of files that are no scripts
	var usable []string
	for _, f := range files {
		text, script, err := r.factFile(f)
		if err != nil {
			if err := r.incomplete("local", err); err != nil {
				return nil, err
			}
			continue
		}
		usable = append(usable, f)
		if !script {
			texts[f] = text
		}
	}
	for _, f := range usable {
		fact, err := r.localFact(f, texts)
		if err == nil {
			found.Set(strings.ReplaceAll(filepath.Base(f), ".fact", ""), fact)
		} else if err := r.incomplete("local", err); err != nil {
			return nil, err
		}
	}
	return value.DictOf("local", found), nil
}

// factFile returns the text of a local fact, unless it is a script.
func (r *run) factFile(f string) (text string, script bool, err error) {
	st, err := os.Stat(f)
	if err != nil || !st.Mode().IsRegular() || st.Size() > maxFile {
		return "", false, &HandBack{Reason: "the local fact " + f + " is not a regular file"}
	}
	if st.Mode()&0o100 != 0 {
		if r.host.Run == nil || !wordPath.MatchString(f) {
			return "", true, &HandBack{Reason: "the local fact " + f + " is a script"}
		}
		return "", true, nil
	}
	text = strings.ReplaceAll(strings.ReplaceAll(read(f, ""), "\r\n", "\n"), "\r", "\n")
	if !utf8.ValidString(text) {
		return "", false, &HandBack{Reason: "the local fact " + f + " is not UTF-8"}
	}
	return text, false, nil
}

// localFact parses the text of a file or, if texts does not have it, its output.
func (r *run) localFact(f string, texts map[string]string) (any, error) {
	if text, ok := texts[f]; ok {
		return r.parseFact(f, text)
	}
	rc, stdout, stderr, err := r.host.Run(r.ctx, f)
	switch {
	case err != nil:
		return nil, err
	case !utf8.Valid(stdout) || !utf8.Valid(stderr):
		return nil, &HandBack{Reason: "the output of " + f + " is not UTF-8"}
	case rc != 0:
		return r.badFact("Failure executing fact script (%s), rc: %d, err: %s", f, rc, stderr), nil
	}
	return r.parseFact(f, string(stdout))
}

// badFact warns of a fact and returns the warning, which stands in its place.
func (r *run) badFact(format string, args ...any) string {
	r.warn(format, args...)
	return fmt.Sprintf(format, args...)
}

// parseFact reads JSON or, failing that, INI.
func (r *run) parseFact(file, text string) (any, error) {
	if v, err := pyjson.DecodeString(text); err == nil {
		return v, nil
	}
	ini := &pyini.File{Interpolate: true}
	if err := ini.Read(text); err != nil {
		return r.badFact("error loading facts as JSON or ini - please check content: %s", file), nil
	}
	fact := value.NewDict(0)
	for _, section := range ini.Sections() {
		values := value.NewDict(0)
		for _, key := range ini.Options(section) {
			v, _, err := ini.Get(section, key)
			if err != nil {
				return nil, &HandBack{Reason: "a value of the local fact " + file + " cannot be read"}
			}
			values.Set(key, v)
		}
		fact.Set(section, values)
	}
	return fact, nil
}
