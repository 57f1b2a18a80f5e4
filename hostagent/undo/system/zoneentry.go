package system

import (
	"cmp"
	"context"
	"io"
	"slices"
	"strings"

	"volant/hostagent/undo/resource"
	"volant/internal/py/shlex"
	"volant/wire"
)

// zoneQueries has the D-Bus method that asks a zone for each ZoneEntry.Kind that undo records.
var zoneQueries = map[string]string{
	"port": "queryPort", "source-port": "querySourcePort", "service": "queryService", "protocol": "queryProtocol", "source": "querySource",
	"rich-rule": "queryRichRule", "icmp-block": "queryIcmpBlock", "masquerade": "queryMasquerade",
}

// askFirewalld calls a method of the running daemon. firewall-cmd is slow to start.
func askFirewalld(ctx context.Context, object, method string, args ...string) (string, error) {
	const name = "org.fedoraproject.FirewallD1"
	argv := []string{"busctl", "--auto-start=no", "--", "call", name, "/org/fedoraproject/FirewallD1", name + object, method}
	if len(args) > 0 {
		argv = append(append(argv, strings.Repeat("s", len(args))), args...)
	}
	out, err := query(ctx, argv...)
	_, answer, _ := strings.Cut(strings.TrimSpace(out), " ") // after the type
	return strings.Trim(answer, `"`), err
}

// inRuntime reports whether the running firewalld has the entry. An empty zone is the default one.
func (e ZoneEntry) inRuntime(ctx context.Context) (bool, error) {
	args := []string{e.Zone, e.Value}
	switch e.Kind {
	case "port", "source-port":
		port, protocol, _ := strings.Cut(e.Value, "/")
		args = []string{e.Zone, port, protocol}
	case "masquerade":
		args = args[:1]
	}
	answer, err := askFirewalld(ctx, ".zone", zoneQueries[e.Kind], args...)
	return answer == "true", err
}

// change describes adding the entry to the runtime, or removing it. There is nothing to describe if
// that is already so, or if firewalld does not run or rejects the entry.
func (e ZoneEntry) change(adds bool) []resource.Change {
	ctx := context.Background()
	if has, err := e.inRuntime(ctx); err != nil || has == adds {
		return nil
	}
	if e.Zone == "" {
		e.Zone, _ = askFirewalld(ctx, "", "getDefaultZone") // it has just answered
	}
	return []resource.Change{resource.Named(wire.ChangeFirewalld, strings.TrimSpace(e.Zone+" "+e.Kind+" "+e.Value))}
}

func zoneEntryOf(name string) (e ZoneEntry) {
	e.Zone, name, _ = strings.Cut(name, " ")
	e.Kind, e.Value, _ = strings.Cut(name, " ")
	return e
}

// FirewalldRuleOf returns the rule that a change of wire.ChangeFirewalld names.
func FirewalldRuleOf(name string) FirewalldRule {
	e := zoneEntryOf(name)
	return FirewalldRule{"--zone=" + e.Zone, e}
}

// firewalld describes the module of that name. Its files are observed.
func (a arguments) firewalld() (changes []resource.Change, described bool) {
	if a.on("permanent") && !a.on("immediate") {
		return nil, true
	}

	adds := a.text("state") == "enabled"
	for kind := range zoneQueries {
		e := ZoneEntry{Zone: a.text("zone"), Kind: kind, Value: strings.TrimSpace(a.text(strings.ReplaceAll(kind, "-", "_")))}
		if e.Value == "" {
			continue
		}
		if kind == "masquerade" {
			e.Value, adds = "", adds == a.on(kind)
		}
		return e.change(adds), true
	}
	return nil, false
}

// maxZoneOptions bounds the entries that one command line describes.
const maxZoneOptions = 100

// FirewallCommands describes what the calls of firewall-cmd in a command line do to the runtime.
func FirewallCommands(line string) (changes []resource.Change) {
	calls := strings.Split(line, "firewall-cmd ")[1:]
	for _, call := range calls[:min(len(calls), maxZoneOptions)] {
		call, _, _ = strings.Cut(strings.NewReplacer("&&", "\n", "||", "\n", ";", "\n").Replace(call), "\n")
		words, _ := shlex.Split(call) // what cannot be parsed remains an effect of the command
		if slices.Contains(words, "--permanent") || len(words) > maxZoneOptions {
			continue
		}

		valueOf := func(i int) (option, value string) {
			option, value, _ = strings.Cut(words[i], "=")
			if i+1 < len(words) && !strings.HasPrefix(words[i+1], "-") {
				value = cmp.Or(value, words[i+1])
			}
			return option, value
		}
		zone := ""
		for i := range words {
			if option, value := valueOf(i); option == "--zone" {
				zone = value
			}
		}
		for i := range words {
			option, value := valueOf(i)
			verb, kind, _ := strings.Cut(strings.TrimPrefix(option, "--"), "-")
			if kind == "masquerade" {
				value = ""
			}
			if zoneQueries[kind] != "" && (verb == "add" || verb == "remove") {
				changes = append(changes, ZoneEntry{zone, kind, value}.change(verb == "add")...)
			}
		}
	}
	return changes
}

// zoneEntryKind is whether the running firewalld has an entry in a zone.
type zoneEntryKind struct{ byCounterAction }

func (zoneEntryKind) Read(ctx context.Context, name string, _ io.Writer) (resource.State, error) {
	e := zoneEntryOf(name)
	has, err := e.inRuntime(ctx)
	if has {
		return resource.State{Data: []byte("enabled"), Summary: "enabled"}, nil
	}
	if err != nil && !hasZone(ctx, e.Zone) { // its entries went with it
		err = context.Cause(ctx)
	}
	return resource.State{}, err
}

func hasZone(ctx context.Context, zone string) bool {
	zones, err := askFirewalld(ctx, ".zone", "getZones")
	return err == nil && strings.Contains(zones+`"`, `"`+zone+`"`)
}

func (zoneEntryKind) Restore(ctx context.Context, r resource.Restoration) error {
	e, verb := zoneEntryOf(r.Name), "remove"
	if r.To.Exists() {
		verb = "add"
	}
	switch {
	case r.Check:
		return nil
	case !hasZone(ctx, e.Zone): // it loads its files when it starts
		return notReversed("firewalld does not run with that zone")
	}
	_, err := FirewallCmd(ctx, "--zone="+e.Zone, e.Option(verb))
	return err
}
