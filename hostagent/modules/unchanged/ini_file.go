package unchanged

import (
	"context"
	"slices"
	"strings"
	"unicode/utf8"

	"volant/hostagent/modules/native"
	"volant/internal/py"
	"volant/internal/py/value"
)

type iniArgs struct {
	Path           string      `arg:"path,required,type=path,alias=dest"`
	Section        string      `arg:"section"`
	HasValues      *value.List `arg:"section_has_values,type=list"`
	Option         string      `arg:"option"`
	Value          *string     `arg:"value"`
	Values         []string    `arg:"values"`
	Backup         bool        `arg:"backup,default=no"`
	State          string      `arg:"state,choices=absent|present,default=present"`
	Exclusive      bool        `arg:"exclusive,default=yes"`
	NoExtraSpaces  bool        `arg:"no_extra_spaces,default=no"`
	IgnoreSpaces   bool        `arg:"ignore_spaces,default=no"`
	AllowNoValue   bool        `arg:"allow_no_value,default=no"`
	ModifyInactive bool        `arg:"modify_inactive_option,default=yes"`
	Create         bool        `arg:"create,default=yes"`
	Follow         bool        `arg:"follow,default=no"`
	native.FileCommon
}

// blanks may surround the parts of a setting.
const blanks = " \t"

// iniFile confirms that an option or a section is as the task wants it.
func iniFile(ctx context.Context, c *native.Call, a *iniArgs) (native.Result, error) {
	if a.Value != nil {
		a.Values = []string{*a.Value}
	}
	if err := a.covered(); err != nil {
		return nil, err
	}
	text, err := readFile(c, a.Path)
	switch {
	case err != nil:
		return nil, err
	case !utf8.ValidString(text) || strings.ContainsAny(text, "\r\ufeff"):
		return nil, native.HandBack("%s is not plain text", a.Path)
	case !strings.HasSuffix(text, "\n") || !a.holds(text):
		return nil, errChange
	}
	if !c.Check { // in which the Python module ignores the attributes
		if err := hasAttributes(ctx, c, &a.FileCommon, c.CommonArgs(&a.FileCommon, a.Path, a.Follow)); err != nil {
			return nil, err
		}
	}

	if !c.Diff {
		text = ""
	}
	header := a.Path + " (content)"
	diff := value.DictOf("before", text, "after", text, "before_header", header, "after_header", header)
	return value.DictOf("changed", false, "diff", diff, "msg", "OK", "path", a.Path), nil
}

// covered hands back the arguments that holds cannot judge.
func (a *iniArgs) covered() error {
	present := a.State == "present"
	switch {
	case a.HasValues != nil:
		return native.HandBack("section_has_values is set")
	case present && a.AllowNoValue == (len(a.Values) > 0): // an error, or a case in which versions differ
		return native.HandBack("both or neither of a value and allow_no_value are set")
	case a.Option == "" && (present || a.Section == ""):
		return native.HandBack("option is not set")
	case strings.Trim(a.Option, blanks+"#;[") != a.Option || strings.Contains(a.Option+a.Section, "\n"):
		return native.HandBack("the option or section has an unusual name")
	case a.Section != "" && py.Strip(a.Section) == "":
		return native.HandBack("the name of the section is blank")
	}
	return nil
}

// holds reports whether the text needs no change.
func (a *iniArgs) holds(text string) bool {
	lines, found := iniSection(text, py.Strip(a.Section))
	if a.State == "absent" && a.Option == "" {
		return !found
	}
	var settings []iniSetting
	for _, line := range lines {
		s, ok := parseSetting(line, a.Option)
		if ok && (!s.inactive || (a.State == "present" && a.ModifyInactive)) {
			settings = append(settings, s)
		}
	}

	switch {
	case a.State == "absent":
		return !slices.ContainsFunc(settings, func(s iniSetting) bool { return a.Exclusive || slices.Contains(a.Values, s.value) })
	case a.AllowNoValue:
		return len(settings) > 0 && settings[0].line == a.Option
	}
	return a.hasValues(settings)
}

// hasValues reports whether each value has a setting in the wanted form, and no other has to go.
func (a *iniArgs) hasValues(settings []iniSetting) bool {
	separator := " = "
	if a.NoExtraSpaces {
		separator = "="
	}
	missing := map[string]bool{}
	for _, v := range a.Values {
		missing[v] = true
	}
	for _, s := range settings {
		wellFormed := s.line == a.Option+separator+s.value || (a.IgnoreSpaces && !s.inactive)
		switch {
		case missing[s.value] && wellFormed:
			delete(missing, s.value)
		case missing[s.value], a.Exclusive:
			return false
		}
	}
	return len(missing) == 0
}

// iniSection returns the lines below the first heading with that name. Those of the empty name
// precede all headings.
func iniSection(text, name string) (lines []string, found bool) {
	found = name == ""
	for line := range strings.SplitSeq(text, "\n") {
		heading, isHeading := strings.CutPrefix(line, "[")
		switch {
		case found && isHeading:
			return lines, true
		case found:
			lines = append(lines, line)
		case isHeading:
			rest, named := strings.CutPrefix(strings.TrimLeftFunc(heading, py.IsSpace), name)
			found = named && strings.HasPrefix(py.Strip(rest), "]")
		}
	}
	return lines, found
}

// iniSetting is a line that sets an option, or would if it were not a comment.
type iniSetting struct {
	line, value string
	inactive    bool
}

func parseSetting(line, option string) (s iniSetting, ok bool) {
	rest := strings.TrimLeft(line, blanks)
	inactive := strings.HasPrefix(rest, "#") || strings.HasPrefix(rest, ";")
	if inactive {
		rest = strings.TrimLeft(rest[1:], blanks)
	}
	rest, named := strings.CutPrefix(rest, option)
	rest, assigns := strings.CutPrefix(strings.TrimLeft(rest, blanks), "=")
	return iniSetting{line, strings.TrimLeft(rest, blanks), inactive}, named && (assigns || rest == "")
}
