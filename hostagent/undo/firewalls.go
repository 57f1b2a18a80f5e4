package undo

import (
	"bytes"
	"context"
	"path/filepath"
	"slices"

	"volant/hostagent/baseline"
	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/system"
	"volant/internal/lazyregexp"
	"volant/wire"
)

// keepFirewalls keeps a firewall that the run added if the host had another, whose rules would not
// come back. Loading that one's files instead could lock the user out, since nothing shows that
// they have the rules from before the run. The guard of a lockout revert restores the live rules.
func keepFirewalls(ctx context.Context, s *services) {
	p := s.plan
	if p.host.Lockout {
		return
	}
	added := addedFirewalls(ctx, s)
	if len(added) == 0 {
		return
	}
	earlier := earlierFirewall(s, added)
	if earlier == "" {
		return
	}

	reason := "the host may be left unfiltered without the new firewall, because the rules of " + earlier + " are not loaded again"
	for _, name := range added {
		keepService(p, baseline.Find(s.list, name), reason)
		// The port of sshd stays with a firewall.
		if i, ok := p.index[subject{wire.ChangeUnit, name}]; ok {
			p.host.Items[i].Firewall = name
		}
	}
	leaveStopped(p, slices.DeleteFunc(lostServices(s), func(name string) bool { return !isFirewall(name) }))
	p.decide(ctx)
}

func isFirewall(service string) bool {
	return slices.ContainsFunc(system.Firewalls, func(f system.Firewall) bool { return f.Name == service })
}

// addedFirewalls returns the services whose rules the plan removes from the kernel.
func addedFirewalls(ctx context.Context, s *services) (names []string) {
	for _, v := range endingServices(s) {
		if v.Name != system.UFWName && (isFirewall(v.Name) || flushesRules(system.UnitText(ctx, v.Name))) {
			names = append(names, v.Name)
		}
	}

	// ufw is turned on and off without its service.
	p := s.plan
	conf := subject{wire.ChangeFile, system.UFWConfig}
	if i, ok := p.index[conf]; ok && p.decided.Items[i].Verb != decide.Keep {
		old, _ := p.oldContent(p.sim.chains[conf])
		if system.UFWEnabled(readStart(conf.name)) && !system.UFWEnabled(old) {
			names = append(names, system.UFWName)
		}
	}
	return names
}

// earlierFirewall returns a firewall from before the run that the plan does not start: one that is
// still active, or one that is gone. It returns "" if there is none.
func earlierFirewall(s *services, added []string) string {
	lost := lostServices(s)
	for _, f := range system.Firewalls {
		active := baseline.Find(s.list, f.Name).Up()
		if f.Name == system.UFWName {
			active = active && system.UFWEnabled(readStart(system.UFWConfig))
		}
		removed := slices.ContainsFunc(s.plan.host.Items, func(it decide.Item) bool {
			names := namesInTasks(it.Key)
			return isRemovedPackage(it) && (slices.Contains(names, f.Name) || slices.Contains(names, f.Name+"-services"))
		})
		if !slices.Contains(added, f.Name) && (active || removed || slices.Contains(lost, f.Name)) {
			return f.Name
		}
	}
	return ""
}

// flushCommand matches the end of a command that deletes all rules for incoming packets.
var flushCommand = lazyregexp.New(`(?m)^[^#\n]*\s(?:(?:-F|--flush)(?:[ \t]+INPUT)?["']?[ \t]*(?:$|[;&|#]|\d?>)|["']?flush ruleset)`)

// flushesRules reports whether a unit deletes the kernel's rules when it stops, with a command or
// in the script that the command runs.
func flushesRules(unit []byte) bool {
	flushes := func(text []byte) bool {
		namesTool := slices.ContainsFunc([]string{"iptables", "ip6tables", "nft"}, func(tool string) bool {
			return bytes.Contains(text, []byte(tool))
		})
		return namesTool && flushCommand.Match(text)
	}
	scriptFlushes := func(word string) bool {
		if !filepath.IsAbs(word) {
			return false
		}
		script := readTarget(word)
		return bytes.IndexByte(script, 0) < 0 && flushes(script)
	}

	for line := range bytes.Lines(unit) {
		stops := bytes.HasPrefix(bytes.TrimSpace(line), []byte("ExecStop"))
		if stops && (flushes(line) || slices.ContainsFunc(decide.Words(line), scriptFlushes)) {
			return true
		}
	}
	return false
}
