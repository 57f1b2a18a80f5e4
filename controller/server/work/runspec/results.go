package runspec

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"volant/controller/server/model"
	"volant/internal/lazyregexp"
)

// Hosts influence the results of set_stats, and steps pass them on from the record of a run, which
// masks secrets and cuts long values. So a result is data, and is passed on whole or not at all.

// Bounds of the results of one step, and of all that a step gets.
const (
	maxResults     = 100
	maxResultsSize = 64 << 10 // bytes of names and values
	maxWithheld    = 20       // that are named
)

// OtherResults stands for withheld results that are not named.
const OtherResults = "other results"

var (
	resultName = lazyregexp.New(`^[A-Za-z_][A-Za-z0-9_]{0,99}$`)
	// reservedName matches connection variables, magic variables and those of the server.
	reservedName = lazyregexp.New(`^((ansible|_ansible|awx|tower|volant)_.*|role_(name|names|path|uuid)|inventory_(hostname|hostname_short|dir|file)|playbook_dir|hostvars|groups|group_names|` +
		`play_hosts|omit|vars|environment|lookup|query|q|item)$`)
	// alteredValue matches what a module or a record writes in place of a secret.
	alteredValue = lazyregexp.New(`\*{8}|VALUE_SPECIFIED_IN_NO_LOG_PARAMETER|NOT_LOGGING_PASSWORD`)
	cutValue     = lazyregexp.New(`\(\d+ (bytes|items|keys) more\)"`)
	// jsonString matches a string of compact JSON, with the colon if it is a key.
	jsonString = lazyregexp.New(`"(?:[^"\\]|\\.)*":?`)
)

// Passable withholds the results that must not become variables of a job. d may be nil.
func Passable(all model.Results, d *model.Definition) (r model.Results) {
	withhold := func(name, why string) {
		if name != OtherResults && !resultName.MatchString(name) || d == nil && len(r.Withheld) >= maxWithheld { // with d, a second call must change nothing
			name, why = OtherResults, "their names are invalid, or there are too many"
		}
		r.Withhold(name, why)
	}
	size := 0
	for _, name := range slices.Sorted(maps.Keys(all.Values)) {
		v, err := json.Marshal(all.Values[name]) // as it is stored
		switch {
		case err != nil || !resultName.MatchString(name):
			withhold("", "")
		case reservedName.MatchString(name):
			withhold(name, "the name is reserved")
		case d != nil && defines(d, name):
			withhold(name, "the job defines this variable")
		case alteredValue.MatchString(string(v)):
			withhold(name, "it contains a secret")
		case cutValue.MatchString(string(v)) || len(r.Values) == maxResults || size+len(name)+len(v) > maxResultsSize:
			withhold(name, "it exceeds the limits")
		default:
			r.Add(model.Results{Values: map[string]json.RawMessage{name: v}})
			size += len(name) + len(v)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(all.Withheld)) {
		withhold(name, all.Withheld[name])
	}
	for _, name := range r.Names() {
		r.Attribute(name, all.SetBy[name])
	}
	return r
}

func defines(d *model.Definition, name string) bool {
	_, variable := d.Vars[name]
	_, prompt := d.Prompts[name]
	_, secret := d.Secrets[name]
	return variable || prompt || secret
}

// AddInputs adds what a step gets from earlier ones to its variables, and returns it without what is withheld.
func AddInputs(d *model.Definition, in *model.StepInputs) *model.StepInputs {
	if in == nil {
		return nil
	}
	out := *in
	out.Results = Passable(in.Results, d)
	for name, v := range out.Values {
		d.ExtraVars[name] = literalJSON(v)
	}
	if in.FailedStep != "" {
		d.ExtraVars["volant_failed_step"], d.ExtraVars["volant_failed_request"] = Literal(in.FailedStep), in.FailedRequest
	}
	return &out
}

// literalJSON applies literal to every string of a value in compact JSON.
func literalJSON(v json.RawMessage) json.RawMessage {
	return json.RawMessage(jsonString.ReplaceAllStringFunc(string(v), func(text string) string {
		if strings.HasSuffix(text, ":") { // keys are never templates
			return text
		}
		return `{"__ansible_unsafe":` + text + "}"
	}))
}
