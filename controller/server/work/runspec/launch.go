package runspec

import (
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"volant/controller/project/inventory"
	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
)

// MaxVerbosity is the highest verbosity that a requester may choose.
const MaxVerbosity = 4

const (
	maxTags      = 100
	maxTagLength = 200 // bytes
	maxRef       = 255 // bytes
)

// validateLaunch rejects launch options that the job does not allow, or that would run a task
// that its tags and skip_tags exclude.
func validateLaunch(o model.Options, j *jobs.Job) error {
	for _, option := range []struct {
		name            string
		chosen, allowed bool
	}{
		{"ref", o.Ref != "", j.Launch.Ref},
		{"tags", o.Tags != nil, j.Launch.Tags},
		{"skip_tags", len(o.SkipTags) > 0, j.Launch.SkipTags},
		{"verbosity", o.Verbosity != 0, j.Launch.Verbosity},
		{"inventory", o.Inventory != "", len(j.Launch.Inventories) > 0},
	} {
		if option.chosen && !option.allowed {
			return model.AtField(option.name, model.Errorf("The job %s does not allow the launch option %s. Allowed options are listed under launch in %s.", j.Name, option.name, jobs.Name))
		}
	}
	switch {
	case o.Verbosity < 0 || o.Verbosity > MaxVerbosity:
		return model.AtField("verbosity", model.Errorf("The verbosity must be between 0 and %d.", MaxVerbosity))
	case o.Inventory != "" && !j.Launch.Inventory(o.Inventory):
		return model.AtField("inventory", model.Errorf("The inventory %.100q is not allowed. Choose one of: %s.", o.Inventory, strings.Join(Values(j.Launch.Inventories), ", ")))
	case len(o.Ref) > maxRef || o.Ref != "" && !plainWord(o.Ref):
		return model.AtField("ref", model.Errorf("%.100q is not a valid ref.", o.Ref))
	}
	return validateTags(o, j)
}

func validateTags(o model.Options, j *jobs.Job) error {
	switch {
	case o.Tags != nil && len(o.Tags) == 0:
		return model.AtField("tags", model.Errorf("The list of tags is empty. To run all tasks of the job, leave it out."))
	case len(o.Tags) > maxTags || len(o.SkipTags) > maxTags:
		return model.AtField("tags", model.Errorf("A run can have at most %d tags and %[1]d skipped tags.", maxTags))
	case slices.Contains(o.SkipTags, "all"): // Ansible then runs every task tagged always, whatever else is skipped
		return model.AtField("skip_tags", model.Errorf("The tag all cannot be skipped."))
	}
	for _, tag := range slices.Concat(o.Tags, o.SkipTags) {
		if len(tag) > maxTagLength || !plainWord(tag) || strings.Contains(tag, ",") {
			field := "tags"
			if !slices.Contains(o.Tags, tag) {
				field = "skip_tags"
			}
			return model.AtField(field, model.Errorf("%.100q is not a valid tag.", tag))
		}
	}
	own := jobs.SplitTags(j.Tags...)
	for _, tag := range o.Tags {
		if len(own) > 0 && !slices.Contains(own, tag) && !slices.Contains(own, "all") {
			return model.AtField("tags", model.Errorf("The tag %q is not allowed. Choose among the job's tags: %s.", tag, strings.Join(own, ", ")))
		}
	}
	return nil
}

// plainWord reports whether a text is printable and cannot be taken for an option or a template.
func plainWord(text string) bool {
	return text != "" && text[0] != '-' && text == strings.TrimSpace(text) && utf8.ValidString(text) &&
		!strings.ContainsFunc(text, func(r rune) bool { return r == '{' || !unicode.IsPrint(r) })
}

// NormalizeLaunch gives equal choices one form, and drops those that only repeat the job. The
// options must be valid.
func NormalizeLaunch(o model.Options, j *jobs.Job) model.Options {
	set := func(tags []string) []string { return slices.Compact(slices.Sorted(slices.Values(tags))) }
	o.Tags, o.SkipTags = set(o.Tags), set(o.SkipTags)
	if slices.Equal(o.Tags, set(jobs.SplitTags(j.Tags...))) {
		o.Tags = nil
	}
	if slices.Equal(Values(j.Inventory), []string{o.Inventory}) {
		o.Inventory = ""
	}
	return o
}

// Launched returns the definition of a run with its launch options applied.
func Launched(s model.RunSpec) model.Definition {
	d, o := *s.Definition, s.Options
	if o.Tags != nil {
		d.Tags = o.Tags
	}
	d.SkipTags = slices.Concat(d.SkipTags, o.SkipTags)
	if o.Inventory != "" {
		d.Inventories = []string{o.Inventory}
	}
	return d
}

// VariantOf returns the launch options that the record of a run has.
func VariantOf(o model.Options) record.Variant {
	if o.IsComparison() {
		return record.Variant{Ref: model.ComparisonRef}
	}
	if o.IsPreview() {
		return record.Variant{Ref: model.PreviewRef}
	}
	return record.Variant{Ref: o.Ref, Inventory: o.Inventory, Tags: strings.Join(o.Tags, ","), SkipTags: strings.Join(o.SkipTags, ",")}
}

// wildcards are those of patterns, as QuoteMeta leaves them, with their regular expressions.
var wildcards = strings.NewReplacer(`\*`, ".*", `\?`, ".")

// Within is a pattern for the hosts of own that asked names, too. An intersection with
// several patterns would be one with all of them, so they become one.
func Within(own, asked string) (string, error) {
	parts := inventory.SplitPatterns(asked)
	if asked == "" {
		return own, nil
	}
	if strings.TrimSpace(strings.Join(parts, "")) == "" { // it would be no limit
		return "", model.AtField("limit", model.Errorf("The limit %q does not select any host.", asked))
	}
	for part := range strings.FieldsSeq(strings.Join(parts, " ")) {
		if strings.HasPrefix(strings.TrimLeft(part, "!&"), "@") { // its lines would be shown in warnings
			return "", model.AtField("limit", model.Errorf("The limit must list hosts or groups. It cannot refer to a file on the server."))
		}
	}
	if own == "" {
		return asked, nil
	}
	out := inventory.SplitPatterns(own)
	var some []string
	for _, part := range parts {
		for p := range strings.FieldsSeq(part) {
			switch {
			case p[0] == '!', p[0] == '&':
				out = append(out, p)
			case p[0] == '~': // it need not match the whole name
				some = append(some, "(?:"+p[1:]+").*")
			case strings.Contains(p, "["):
				return "", model.AtField("limit", model.Errorf("%q cannot be combined with the job's own limit. List the hosts or groups by name.", p))
			default:
				some = append(some, wildcards.Replace(regexp.QuoteMeta(p)))
			}
		}
	}
	if len(some) > 0 {
		out = append(out, "&~^("+strings.Join(some, "|")+")$")
	}
	return strings.Join(out, ","), nil
}
