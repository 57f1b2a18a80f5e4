package fleetquery

import (
	"context"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"volant/hostagent/modules/native"
	"volant/hostagent/modules/pending"
	"volant/internal/plural"
	"volant/internal/py/value"
	"volant/internal/updates"
)

// reportKind is the kind of the term that asks for a complete updates.Report.
const reportKind = "update report"

// patchQuery answers the terms about updates, reboots and outdated services.
type patchQuery struct {
	call    *native.Call
	host    *pending.Host  // nil until a term needs it
	details updates.Report // what the terms asked for
}

// term answers one term. Only names that contain part count.
func (q *patchQuery) term(ctx context.Context, kind, part string) (termResult, error) {
	if q.host == nil {
		q.host = pending.NewHost(q.call)
	}
	switch kind {
	case reportKind:
		q.details = q.host.Report(ctx)
		return termResult{matches: true}, nil
	case "reboot required":
		return q.reboot(q.host.Reboot(ctx))
	case "outdated services":
		return q.services(q.host.Services(ctx), part)
	}
	return q.updates(q.host.Packages(ctx), kind == "security updates", part)
}

// addDetails adds the key report to a result, if a term was about patching.
func (q *patchQuery) addDetails(result *value.Dict) (native.Result, error) {
	if q.host == nil {
		return result, nil
	}
	report, err := json.Marshal(q.details)
	if err != nil {
		return nil, fmt.Errorf("encoding the report: %w", err)
	}
	result.Set("report", string(report))
	return result, nil
}

func (q *patchQuery) updates(found updates.Packages, onlySecurity bool, part string) (termResult, error) {
	if !found.Known {
		return termResult{}, unknown("%s", found.Reason)
	}
	selected := slices.DeleteFunc(slices.Clone(found.Updates), func(u updates.Update) bool {
		return (onlySecurity && !u.Security) || !selectsUpdate(part, u)
	})
	doubt := found.Incomplete
	if onlySecurity {
		doubt = found.Security.Reason
	}
	if doubt != "" && !slices.ContainsFunc(selected, updates.Update.Due) {
		return termResult{}, unknown("%s", doubt)
	}
	found.Updates = slices.Concat(q.details.Packages.Updates, selected) // the controller removes duplicates
	q.details.Packages = found

	var due, blocked []string
	security := 0
	for _, u := range selected {
		name := u.Name
		if u.Blocked != "" {
			name += " (" + string(u.Blocked) + ")"
		}
		if u.Due() {
			due = append(due, name)
		} else {
			blocked = append(blocked, name)
		}
		if u.Security {
			security++
		}
	}
	noun := "update"
	if onlySecurity {
		noun = "security update"
	}
	text := "no " + noun + "s" + matching(part)
	if len(due) > 0 {
		text = plural.Count(len(due), noun) + matching(part)
		if security > 0 && !onlySecurity {
			text += fmt.Sprintf(" (%d security)", security)
		}
		text += ": " + someNames(due)
	}
	if len(blocked) > 0 {
		text += "; not counted: " + someNames(blocked)
	}
	if days := int(q.call.LocalNow().Sub(found.ListsTime) / (24 * time.Hour)); days > 0 {
		text += "; lists are " + plural.Count(days, "day") + " old"
	}
	if doubt != "" {
		text += "; there may be others: " + doubt
	}
	return termResult{text, len(due) > 0}, nil
}

func (q *patchQuery) reboot(found updates.Reboot) (termResult, error) {
	if !found.Known {
		return termResult{}, unknown("%s", found.Reason)
	}
	q.details.Reboot = found
	if !found.Required() {
		return termResult{"no reboot required", false}, nil
	}
	return termResult{strings.Join(found.Reasons, "; "), true}, nil
}

func (q *patchQuery) services(found updates.Services, part string) (termResult, error) {
	if !found.Known {
		return termResult{}, unknown("%s", found.Reason)
	}
	details := &q.details.Services
	details.Status = found.Status
	var names []string
	for _, service := range found.Outdated {
		if nameContains(service.Name, part) {
			details.Outdated = append(details.Outdated, service)
			names = append(names, strings.TrimSuffix(service.Name, ".service"))
		}
	}
	if len(names) == 0 {
		return termResult{"no outdated services" + matching(part), false}, nil
	}
	return termResult{plural.Count(len(names), "outdated service") + matching(part) + ": " + someNames(names), true}, nil
}

// nameContains reports whether a name contains a part, which may have wildcards. It ignores case,
// as questions about installed packages do.
func nameContains(name, part string) bool {
	name, part = strings.ToLower(name), strings.ToLower(part)
	matches, _ := path.Match("*"+part+"*", name) // an invalid pattern is only text
	return matches || strings.Contains(name, part)
}

// selectsUpdate is nameContains for an update. part may end with its architecture, or be the
// name and the start of the new version, such as openssl-3.5.
func selectsUpdate(part string, u updates.Update) bool {
	if i := strings.LastIndexAny(part, ".:"); i > 0 && part[i+1:] == u.Arch {
		part = part[:i]
	}

	version := u.Available[strings.Index(u.Available, ":")+1:] // without the epoch
	wanted, hasName := strings.CutPrefix(strings.ToLower(part), strings.ToLower(u.Name)+"-")
	if hasName && wanted != "" && strings.HasPrefix(strings.ToLower(version), wanted) {
		return true
	}
	return nameContains(u.Name, part) || nameContains(u.Replaces, part)
}

// matching qualifies a count that covers only the names that contain part.
func matching(part string) string {
	if part == "" {
		return ""
	}
	return fmt.Sprintf(" matching %q", part)
}

// someNames returns the first of the sorted names, and how many others there are.
func someNames(names []string) string {
	const shown = 5
	names = slices.Compact(slices.Clone(names)) // a package may have several architectures
	if len(names) <= shown {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d others", strings.Join(names[:shown-1], ", "), len(names)-shown+1)
}
