package executor

import (
	"cmp"
	"encoding/json"
	"os/exec"
	"slices"
	"strings"

	"volant/controller/server/model"
	"volant/controller/server/storage/osuser"
	"volant/internal/jobenv"
)

// option returns the arguments of an option. A value such as the limit -h1 must not be taken for
// another option.
func option(name, value string) []string {
	if strings.HasPrefix(value, "-") {
		return []string{name + "=" + value}
	}
	return []string{name, value}
}

// PassSelection tells the run of a spec what its limit stands for. The command may be confined to
// the hosts that were listed for the spec.
func PassSelection(s model.RunSpec, cmd *exec.Cmd, files *osuser.Files) {
	o := s.Options
	if i := slices.Index(cmd.Args, "--limit"); i > 0 && len(o.Hosts) == 0 { // any file of hosts in it is from confine
		cmd.Env = append(cmd.Env, jobenv.ConfinedLimit+"="+cmd.Args[i+1])
	}
	if !o.Limited() && s.Definition.Limit == "" && len(o.Held) == 0 {
		return
	}

	selection := jobenv.Selection{Text: describeLimit(s), JobLimit: s.Definition.Limit, Limit: o.Limit, Held: o.Held}
	if o.Hosts != nil {
		selection.Held = model.Within(o.Held, slices.Sorted(slices.Values(o.Hosts)))
	}
	if s.Requester.Kind == model.ByUser && o.Parent == nil { // the server's own lists may have hosts that have departed
		selection.Hosts = o.Hosts
	}
	text, _ := json.Marshal(selection) // it has only strings
	cmd.Env = append(cmd.Env, jobenv.SelectionFile+"="+files.Add(string(text)))
}

// describeLimit returns the limit of a spec as its requester and its job have written it.
func describeLimit(s model.RunSpec) string {
	o := s.Options
	hosts := strings.Join(slices.Sorted(slices.Values(model.Without(o.Hosts, o.Held))), ",")
	if len(hosts) > maxLimit {
		hosts = model.ChosenHosts
	}
	if hosts != "" && o.Parent != nil { // the hosts of a stage are within the limits of its pipeline
		return hosts
	}

	parts := slices.DeleteFunc([]string{hosts, o.Limit, s.Definition.Limit}, func(part string) bool { return part == "" })
	text := cmp.Or(strings.Join(parts, " within "), "all")
	if hosts == "" && len(o.Held) > 0 {
		text += model.WithoutHeldHosts
	}
	return text
}
