package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"volant/controller/project/lang/playbook"
	"volant/controller/report/record"
	"volant/internal/plural"
	"volant/internal/py/value"
)

// A command or a package can alter what a later task found converged. Refusing that task would end
// the run halfway, perhaps with a service stopped. So the plan lists it as a precaution, held to
// its arguments and content. The same goes for the handlers and conditional tasks that follow it.

// hasUnknownEffects reports whether the item's change may reach what its arguments do not name.
func (it *Item) hasUnknownEffects() bool {
	switch module := it.base(); {
	case it.Task.Include != playbook.NotInclude, module == "mount":
		return true
	case commands[module]:
		return !it.knownReader() && !it.onlyChecks()
	case module == "service": // other units may stop with it
		return it.state() == "stopped"
	case module == "copy": // links may give its files other paths
		return len(it.Destinations) > 1 || it.enabled("remote_src")
	case module == "user": // check mode returns no name if it would create or remove the account
		return !it.Outcome.Value.Has("name")
	case slices.Contains(editors, module), slices.Contains(fileModules, module), strings.HasSuffix(module, "_repository"):
		return false
	}
	return record.Opaque(it.short())
}

// classifyConverged classifies an item that has nothing to do, and that no earlier task is known
// to affect.
func (p *pending) classifyConverged(it *Item, t *Trial) finding {
	f := finding{result: t.When}
	if t.Args.Level == Volatile {
		f.result = f.result.Or(t.Args)
	}
	switch fetches := it.short() == "fetch"; {
	case fetches && !p.any: // another host may write the same file, and a log may grow
		f.class, f.precaution, f.unlisted = ClassAtApply, true, true
	case fetches: // later tasks may read the file
		f.class, f.precaution, f.caveat = ClassAtApply, true, p.cause()
		f.result = Uncertainty{Level: Unknown}
	case p.opaque:
		f.class, f.precaution, f.caveat, f.converged = ClassAtApply, true, p.cause(), true
		f.result = f.result.Or(Uncertainty{Level: Unknown, StatusOnly: true})
	}
	return f
}

// TestsStatus reports whether a task may ask how another one ended. kw are its effective keywords.
func TestsStatus(t *playbook.Task, kw playbook.Keywords) bool {
	written := slices.Concat(kw.Conditions(), []any{t.Args, t.Vars, t.Keywords.Value(playbook.Loop)})
	return slices.ContainsFunc(written, func(v any) bool { return slices.ContainsFunc(scalars(v), testsStatus.MatchString) })
}

// StatusReads does for variables and template files what TestsStatus does for a task's own text.
type StatusReads struct {
	results Uncertainty
	texts   []string
}

// AddResult notes that a result with Uncertainty.StatusOnly was read.
func (r *StatusReads) AddResult(d Uncertainty) {
	d.StatusOnly = false
	r.results = r.results.Or(d)
}

// AddText notes the source of a variable or a file that is rendered.
func (r *StatusReads) AddText(text string) { r.texts = append(r.texts, text) }

// Take returns the uncertainty about the results if a text may ask how a task ended, and resets r.
func (r *StatusReads) Take() Uncertainty {
	taken := *r
	*r = StatusReads{}
	if taken.results.Level == Certain || !slices.ContainsFunc(taken.texts, testsStatus.MatchString) {
		return Uncertainty{}
	}
	return taken.results
}

// scalars returns the texts of the values in v, as they are written.
func scalars(v any) (texts []string) {
	switch v := v.(type) {
	case nil, *value.Vault:
	case *value.Dict:
		for _, item := range v.All() {
			texts = append(texts, scalars(item)...)
		}
	case *value.List:
		for _, item := range v.Items {
			texts = append(texts, scalars(item)...)
		}
	case *value.Template:
		return []string{v.Text}
	default:
		return []string{value.Str(v)}
	}
	return texts
}

// noteMayNotify notes the handlers that an item may notify, although it reports no change.
func (h *host) noteMayNotify(handlers []string, precaution bool) {
	if h.mayNotify == nil {
		h.mayNotify = map[string]bool{}
	}
	for _, name := range handlers {
		onlyPrecautions, known := h.mayNotify[name]
		h.mayNotify[name] = precaution && (onlyPrecautions || !known)
	}
}

// onlyPrecautionsNotify reports whether an item is a handler that only precautions may notify.
func (h *host) onlyPrecautionsNotify(it *Item) (found bool) {
	if !it.Task.Handler || h.certainlyRuns(it) {
		return false
	}
	for name, onlyPrecautions := range h.mayNotify {
		if !it.listensTo([]string{name}) {
			continue
		}
		if !onlyPrecautions {
			return false
		}
		found = true
	}
	return found
}

// maxUnfolded is the number of precautions that are shown in full.
const maxUnfolded = 3

// Fold divides the entries into those that readers see first, and the precautions if there are
// many.
func (r *Report) Fold() (shown, folded *Report) {
	folded = &Report{Hosts: r.Hosts}
	folded.Entries = slices.DeleteFunc(slices.Clone(r.Entries), func(e Entry) bool { return !e.Precaution })
	if r.Unfolded || len(folded.Entries) <= maxUnfolded {
		return r, &Report{}
	}
	rest := *r
	rest.Entries = slices.DeleteFunc(slices.Clone(r.Entries), func(e Entry) bool { return e.Precaution })
	return &rest, folded
}

// asOneResource returns the line that stands for folded entries. It names the first of each kind.
func (r *Report) asOneResource() TaskResource {
	const namesOfKind = 4
	resources := r.Resources()
	var kinds []string
	names, seen, affected := map[string][]string{}, map[[2]string]bool{}, map[string]bool{}
	for _, resource := range resources {
		for _, host := range resource.Hosts {
			affected[host] = true
		}
		if names[resource.Kind] == nil {
			kinds = append(kinds, resource.Kind)
		}
		if key := [2]string{resource.Kind, resource.Name}; !seen[key] {
			seen[key] = true
			names[resource.Kind] = append(names[resource.Kind], shortened(cmp.Or(resource.Name, "?"), maxInline))
		}
	}
	line := Resource{
		Action: ActionMaybe, Kind: "others", Name: plural.Count(len(resources), "converged resource"),
		Notes: []string{"may change after an earlier task; -v lists them"},
	}
	for _, kind := range kinds {
		list := names[kind]
		text := kind + ": " + strings.Join(list[:min(len(list), namesOfKind)], ", ")
		if len(list) > namesOfKind {
			text += fmt.Sprintf(" and %d more", len(list)-namesOfKind)
		}
		line.Details = append(line.Details, text)
	}
	hosts := slices.DeleteFunc(slices.Clone(r.Hosts), func(host string) bool { return !affected[host] })
	return TaskResource{Resource: line, Hosts: hosts}
}
