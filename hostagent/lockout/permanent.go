package lockout

import (
	"cmp"
	"context"
	"encoding/xml"
	"fmt"
	"maps"
	"net/netip"
	"path"
	"slices"
	"strconv"
	"strings"
)

const (
	firewalldDir      = "/etc/firewalld/"
	firewalldDefaults = "/usr/lib/firewalld/"
	zoneFragments     = firewalldDir + "zones/*/*.xml"
	maxIncludes       = 8 // levels of services that include others
)

// checkFirewalld returns an error if firewalld's permanent configuration may have admitted the
// login before the run, and has nothing left that could. listens is from sshd's configuration.
func (g *guard) checkFirewalld(ctx context.Context, c connection, listens []netip.AddrPort) error {
	var armed saved
	remote := c.Client.IsValid() && !c.Client.IsLoopback() && c.Client != c.Server
	known := remote && readJSON(g.file(savedFile), &armed) == nil
	files := g.readFiles(firewalldFiles...)
	if !known || maps.Equal(files, armed.Firewalld) {
		return nil
	}

	before, after := g.parsePermanent(armed.Firewalld), g.parsePermanent(files)
	oldZones, newZones := g.interfaceZones(ctx, c, before, after)
	if len(newZones) == 0 || !before.mayAdmit(g.Connection, oldZones) || after.mayAdmit(c, newZones) {
		return nil
	}

	admitted := func(address netip.AddrPort) bool {
		return after.mayAdmit(connection{c.Client, c.Server, int(address.Port())}, newZones)
	}
	if moved := !slices.Equal(listens, g.SSHD.Listens); moved && slices.ContainsFunc(listens, admitted) {
		return nil
	}
	return fmt.Errorf("firewalld's permanent configuration does not admit %s to port %d in the zone %s", c.Client, c.Port, newZones[0])
}

// interfaceZones returns the zones that a login's interface may have under two configurations. It
// returns none if firewalld does not run.
func (h *host) interfaceZones(ctx context.Context, c connection, before, after permanent) (oldZones, newZones []string) {
	entries, err := h.readZones(ctx)
	if err != nil {
		return nil, nil
	}

	for _, device := range h.loginDevices(ctx, c) {
		oldZone := cmp.Or(before.zoneOf(device), before.defaultZone)
		newZone := cmp.Or(after.zoneOf(device), after.defaultZone)
		for _, e := range entries {
			if e.Kind != "interface" || !matchesDevice(e.Value, device) {
				continue
			}
			if e.Zone != oldZone { // a network manager has chosen it, so the default does not apply
				newZone = cmp.Or(after.zoneOf(device), e.Zone)
				oldZone = e.Zone
			}
			newZones = append(newZones, e.Zone)
		}
		oldZones = append(oldZones, oldZone)
		newZones = append(newZones, newZone)
	}
	return oldZones, newZones
}

// loginDevices returns the interfaces on which a connection may arrive, or nil if they are unknown.
func (h *host) loginDevices(ctx context.Context, c connection) []string {
	route, _ := h.run(ctx, "", "ip", "-o", "route", "get", c.Client.String(), "from", c.Server.String())
	address, _ := h.run(ctx, "", "ip", "-o", "address", "show", "to", c.Server.String())
	_, route, _ = strings.Cut(route, " dev ")
	routeWords, addressWords := strings.Fields(route), strings.Fields(address)
	if len(routeWords) == 0 || len(addressWords) < 2 {
		return nil
	}
	return slices.Compact([]string{routeWords[0], addressWords[1]})
}

func matchesDevice(pattern, device string) bool {
	return matchesWildcards(strings.ReplaceAll(pattern, "+", "*"), device)
}

// element is an element of firewalld's XML files.
type element struct {
	name       string
	attributes map[string]string
	children   []element
}

// readElements reads up to the end of the current element, or up to a syntax error.
func readElements(d *xml.Decoder) (list []element) {
	for {
		token, _ := d.RawToken() // nil after an error
		switch token := token.(type) {
		case nil, xml.EndElement:
			return list
		case xml.StartElement:
			e := element{name: token.Name.Local, attributes: map[string]string{}, children: readElements(d)}
			for _, a := range token.Attr {
				e.attributes[a.Name.Local] = a.Value
			}
			list = append(list, e)
		}
	}
}

// all returns the children that have one of some names.
func (e element) all(names ...string) []element {
	return slices.DeleteFunc(slices.Clone(e.children), func(child element) bool { return !slices.Contains(names, child.name) })
}

// permanent is firewalld's permanent configuration. It comes from the files, because firewall-cmd
// cannot show an earlier one, and is too slow to run on every host that is armed.
type permanent struct {
	defaultZone               string
	zones, services, policies map[string]element
	otherRules                bool // direct rules or zoneFragments may accept anything
}

// parsePermanent combines the contents of firewalldFiles with firewalld's defaults.
func (h *host) parsePermanent(files map[string]string) permanent {
	parse := func(kind string) map[string]element {
		byName := map[string]element{}
		for _, layer := range []map[string]string{h.readFiles(firewalldDefaults + kind + "/*.xml"), files} {
			for file, text := range layer {
				if path.Base(path.Dir(file)) != kind {
					continue
				}
				name := strings.TrimSuffix(path.Base(file), ".xml")
				delete(byName, name) // it is unknown if it cannot be read
				for _, root := range readElements(xml.NewDecoder(strings.NewReader(text))) {
					byName[name] = root
				}
			}
		}
		return byName
	}

	p := permanent{
		defaultZone: "public", zones: parse("zones"), services: parse("services"), policies: parse("policies"),
		otherRules: strings.Contains(files[firewalldDir+"direct.xml"], "ACCEPT"),
	}
	for file := range files {
		p.otherRules = p.otherRules || matchesWildcards(zoneFragments, file)
	}
	for line := range strings.Lines(files[firewalldDir+"firewalld.conf"]) {
		if key, value, _ := strings.Cut(line, "="); strings.TrimSpace(key) == "DefaultZone" {
			p.defaultZone = strings.TrimSpace(value)
		}
	}
	return p
}

// zoneOf returns the zone that names an interface, or "".
func (p permanent) zoneOf(device string) string {
	isDevice := func(e element) bool { return matchesDevice(e.attributes["name"], device) }
	for _, name := range slices.Sorted(maps.Keys(p.zones)) {
		if slices.ContainsFunc(p.zones[name].all("interface"), isDevice) {
			return name
		}
	}
	return ""
}

// mayAdmit is false if nothing accepts a connection whose interface is in one of some zones.
func (p permanent) mayAdmit(c connection, zones []string) bool {
	for name, zone := range p.zones {
		applies := slices.Contains(zones, name) || slices.ContainsFunc(zone.all("source"), c.mayComeFrom)
		if applies && p.mayAccept(zone, c, 0) {
			return true
		}
	}

	isHost := func(e element) bool { return e.attributes["name"] == "HOST" }
	for _, policy := range p.policies {
		if slices.ContainsFunc(policy.all("egress-zone"), isHost) && p.mayAccept(policy, c, 0) {
			return true
		}
	}
	unknown := func(zone string) bool { return p.zones[zone].name == "" }
	return p.otherRules || slices.ContainsFunc(zones, unknown)
}

// mayAccept is false if a zone, a policy, a service or a rich rule has no entry for a connection.
func (p permanent) mayAccept(parent element, c connection, includes int) bool {
	return parent.attributes["target"] == "ACCEPT" || slices.ContainsFunc(parent.children, func(e element) bool {
		tcp := slices.Contains([]string{"tcp", "6"}, cmp.Or(e.attributes["protocol"], e.attributes["value"]))
		switch e.name {
		case "port", "forward-port":
			return tcp && mayHavePort(cmp.Or(e.attributes["to-port"], e.attributes["port"]), c.Port)
		case "protocol", "source-port":
			return tcp
		case "service", "include":
			service, known := p.services[cmp.Or(e.attributes["name"], e.attributes["service"])]
			return !known || includes == maxIncludes || p.mayAccept(service, c, includes+1)
		case "rule":
			sources := e.all("source")
			fromClient := len(sources) == 0 || c.mayComeFrom(sources[0])
			accepts := len(e.all("accept", "forward-port")) > 0
			anyPort := len(e.all("service", "port", "forward-port", "protocol", "source-port", "icmp-type")) == 0
			return fromClient && accepts && (anyPort || p.mayAccept(e, c, includes))
		}
		return false
	})
}

// mayComeFrom is false if a source of firewalld is an address or a network without the client.
func (c connection) mayComeFrom(source element) bool {
	c.Server = c.Client
	return source.attributes["invert"] != "" || !c.outside(source.attributes["address"])
}

// mayHavePort is false if text is a number or a range that excludes a port. It may also be a name.
func mayHavePort(text string, port int) bool {
	first, last, _ := strings.Cut(text, "-")
	from, fromErr := strconv.Atoi(first)
	to, toErr := strconv.Atoi(cmp.Or(last, first))
	inRange := min(from, to) <= port && port <= max(from, to)
	return fromErr != nil || toErr != nil || inRange
}
