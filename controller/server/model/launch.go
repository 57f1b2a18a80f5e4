package model

import (
	"strconv"
	"strings"
)

// Partial reports whether the run has other tasks, hosts or content than a plain run of its job,
// so that its outcome does not stand for the job.
func (o Options) Partial() bool { return o.Limited() || o.Variant() || o.Undo != nil || o.IsPreview() }

// PreviewRef is the ref in the record of a preview, which thus does not stand for its job.
const PreviewRef = "plan token"

// IsPreview reports whether a token with the scope plan has requested the run. Its results set no
// host's status, because remediation and convergence change hosts in response to that.
func (o Options) IsPreview() bool { return o.StrictCheck }

// Variant reports whether the run may do something else on a host than a plain run of its job.
func (o Options) Variant() bool { return o.OtherHosts() || len(o.Tags) > 0 || len(o.SkipTags) > 0 }

// OtherHosts reports whether the run may have hosts that a plain run of its job does not have.
func (o Options) OtherHosts() bool { return o.Ref != "" || o.Inventory != "" }

// Launch describes each chosen launch option in a few words.
func (o Options) Launch() (parts []string) {
	add := func(name, value string) {
		if value != "" {
			parts = append(parts, name+" "+value)
		}
	}
	if u := o.Undo; u != nil {
		add("undo of run", u.Target())
		if u.Override {
			parts = append(parts, "overrides the causes that would leave a host alone")
		}
		add("keeps", keptList(u.Keep))
		if u.Credentials {
			parts = append(parts, "restores revoked credentials")
		}
		if u.Handlers {
			parts = append(parts, "repeats command handlers")
		}
		if u.Exact {
			add("mixed hosts are", u.MixedHosts())
		}
		if u.SkipHTTPCheck {
			parts = append(parts, "skips the HTTP check")
		}
		if u.NoVerify {
			parts = append(parts, "does not verify hosts")
		}
		if u.NoDrain {
			parts = append(parts, "does not drain hosts")
		}
		if u.Purge {
			parts = append(parts, "purges packages and their data")
		}
	}
	if r := o.Rollback; r != nil {
		add("rollback", r.Direction())
		if r.RunOnce {
			parts = append(parts, "repeats run_once tasks")
		}
	}
	add("ref", o.Ref)
	add("inventory", o.Inventory)
	add("tags", strings.Join(o.Tags, ","))
	add("skip tags", strings.Join(o.SkipTags, ","))
	if o.Verbosity > 0 {
		add("verbosity", strconv.Itoa(o.Verbosity))
	}
	return parts
}
