package ui

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"volant/controller/server/model"
	"volant/controller/server/setup/jobs"
	"volant/controller/server/work/runspec"
)

// readLaunch sets the answers and the launch options that a form has. It keeps the other options,
// which are those of the run that is repeated.
func readLaunch(form url.Values, o *model.Options) {
	o.Answers, o.Values = map[string]string{}, map[string]any{}
	for field, values := range form {
		name, ok := strings.CutPrefix(field, "prompt.")
		if !ok {
			continue
		}
		o.Answers[name] = values[0]
		if len(values) > 1 {
			if values[0] == "" { // the hidden field of a multiselect prompt
				values = values[1:]
			}
			o.Answers[name], o.Values[name] = jobs.ListAnswer(values), values
		}
	}
	for field, into := range map[string]*[]string{"tags": &o.Tags, "skip_tags": &o.SkipTags} {
		if text := strings.TrimSpace(form.Get(field)); text != "" {
			*into = jobs.SplitTags(form[field]...)
		} else if form.Has(field) {
			*into = nil
		}
	}
	if form.Has("ref") {
		o.Ref = strings.TrimSpace(form.Get("ref"))
	}
	if form.Has("inventory") {
		o.Inventory = form.Get("inventory")
	}
	if form.Has("verbosity") {
		var err error
		if o.Verbosity, err = strconv.Atoi(cmp.Or(form.Get("verbosity"), "0")); err != nil {
			o.Verbosity = -1 // the executor names the valid range
		}
	}
}

// promptField is a prompt in the launch form.
type promptField struct {
	jobs.Prompt
	Name, Label, Given string
	Range              string // Min and Max in words
	Note               string // why it does not have the earlier value
	Options            []selectOption
}

type selectOption struct {
	Value, Label string
	Selected     bool
}

// PromptFields returns the prompts of the form in file order.
func (page *jobPage) PromptFields() (fields []promptField) {
	for _, name := range page.Job.PromptNames() {
		p := page.Job.Prompts[name]
		f := promptField{Prompt: p, Name: name, Label: cmp.Or(p.Text, name), Range: promptRange(p)}
		var given bool
		if f.Given, given = page.Launch.Answers[name]; !given {
			f.Given = p.DefaultText()
		}
		if p.Type == jobs.Secret {
			f.Given, f.Needed = "", p.Needed && p.Default == nil // an empty field selects the default
		}
		if page.asksAgain(name) {
			f.Given, f.Needed, f.Note = "", true, "The earlier value is not stored. Enter it again."
		}

		switch p.Type {
		case jobs.Multiselect:
			f.addCheckboxes()
		case jobs.Choice:
			f.addChoices(f.Given, p.Choices, p.Choices)
		case jobs.Bool:
			chosen := f.Given
			if v, err := p.Value(f.Given); err == nil && (f.Given != "" || !f.Needed) {
				chosen = fmt.Sprint(v)
			}
			f.addChoices(chosen, []string{"false", "true"}, []string{"no", "yes"})
		}
		fields = append(fields, f)
	}
	return fields
}

// addChoices adds the options of a list. Unless one of them is chosen, an empty one comes first,
// since a browser would select the first choice: a rerun in staging would go to production.
func (f *promptField) addChoices(chosen string, values, labels []string) {
	if f.Needed = !slices.Contains(values, chosen); f.Needed {
		f.Options = []selectOption{{"", "Choose…", true}}
		if chosen != "" {
			f.Note = fmt.Sprintf("The earlier value %.100q is no longer a choice.", chosen)
		}
	}
	for i, value := range values {
		f.Options = append(f.Options, selectOption{value, labels[i], value == chosen})
	}
}

// addCheckboxes adds the options of a multiselect prompt. An earlier selection that is no longer a
// choice stays ticked, so that the form is refused until the user gives it up.
func (f *promptField) addCheckboxes() {
	selected := f.Selected(f.Given)
	for _, c := range f.Choices {
		f.Options = append(f.Options, selectOption{c, c, slices.Contains(selected, c)})
	}
	for _, c := range selected {
		if !slices.Contains(f.Choices, c) {
			f.Options = append(f.Options, selectOption{c, c + " (no longer a choice)", true})
		}
	}
}

// ModuleOptions returns the choices of the module of an ad hoc command.
func (page *jobPage) ModuleOptions() (options []selectOption) {
	chosen := page.Command.Module
	for _, name := range page.Modules {
		options = append(options, selectOption{name, name, name == chosen})
	}
	if chosen != "" && !slices.Contains(page.Modules, chosen) { // its arguments must not go to another module
		options = append(options, selectOption{chosen, chosen + " (not allowed)", true})
	}
	return options
}

func promptRange(p jobs.Prompt) string {
	var parts []string
	if p.Min != nil {
		parts = append(parts, "at least "+jobs.BoundText(p.Min))
	}
	if p.Max != nil {
		parts = append(parts, "at most "+jobs.BoundText(p.Max))
	}
	if parts == nil {
		return ""
	}
	subject := map[jobs.Kind]string{jobs.Number: "Value", jobs.Multiselect: "Selections"}[p.Type]
	return cmp.Or(subject, "Characters") + ": " + strings.Join(parts, ", ") + "."
}

// Inventories returns the choices of an inventory, starting with the job's own.
func (page *jobPage) Inventories() []selectOption {
	own := runspec.Values(page.Job.Inventory)
	chosen := page.Launch.Inventory
	options := []selectOption{{"", cmp.Or(strings.Join(own, ", "), "from ansible.cfg") + " (default)", false}}
	for _, at := range page.Job.Launch.Inventories {
		if !slices.Equal(own, []string{at.Value}) {
			options = append(options, selectOption{at.Value, at.Value, at.Value == chosen})
		}
	}
	if chosen != "" && !page.Job.Launch.Inventory(chosen) { // a rerun must not move to other hosts unnoticed
		options = append(options, selectOption{chosen, chosen + " (not allowed)", true})
	}
	return options
}

// Verbosities returns the choices of a verbosity.
func (page *jobPage) Verbosities() []selectOption {
	options := []selectOption{{"0", "0 (normal)", false}}
	for n := 1; n <= runspec.MaxVerbosity; n++ {
		options = append(options, selectOption{strconv.Itoa(n), strconv.Itoa(n) + " (-" + strings.Repeat("v", n) + ")", n == page.Launch.Verbosity})
	}
	return options
}
