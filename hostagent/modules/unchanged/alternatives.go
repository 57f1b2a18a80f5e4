package unchanged

import (
	"context"
	"strconv"
	"strings"

	"volant/hostagent/modules/native"
	"volant/internal/lazyregexp"
	"volant/internal/py/value"
)

type alternativesArgs struct {
	Name        string      `arg:"name,required"`
	Path        string      `arg:"path,required,type=path"`
	Family      *string     `arg:"family"`
	Link        *string     `arg:"link,type=path"`
	Priority    *int64      `arg:"priority"`
	State       string      `arg:"state,choices=present|selected|absent|auto,default=selected"`
	Subcommands *value.List `arg:"subcommands,type=list,alias=slaves"`
}

// alternatives confirms that a path is registered, selected or absent in a link group of dpkg.
func alternatives(ctx context.Context, c *native.Call, a *alternativesArgs) (native.Result, error) {
	if a.Family != nil || a.Subcommands != nil {
		return nil, native.HandBack("family or subcommands is set")
	}
	bin, err := systemProgram(c, "update-alternatives")
	if err != nil {
		return nil, err
	}
	ran, err := query(ctx, c, []string{bin, "--display", a.Name}, "LC_ALL=C", "LANGUAGE=C")
	if err != nil {
		return nil, err
	}
	if ran.RC != 0 { // there is no such group
		return nil, errChange
	}
	group, err := parseLinkGroup(string(ran.Stdout), a.Name, a.Path)
	if err != nil {
		return nil, err
	}
	if !group.satisfies(a) {
		return nil, errChange
	}

	before := value.NewDict(0)
	if c.Diff {
		before = group.describe(a.Path)
	}
	return value.DictOf("changed", false, "diff", value.DictOf("before", before, "after", value.NewDict(0)), "msg", ""), nil
}

// linkGroup is the state of a group of alternatives, and of one path in it.
type linkGroup struct {
	manual  bool
	current string // the selected path
	link    any    // nil unless the group's name is a word

	registered bool
	priority   int64
	followers  []any
}

func (g *linkGroup) satisfies(a *alternativesArgs) bool {
	switch {
	case a.State == "absent":
		return !g.registered
	case !g.registered, a.Priority != nil && *a.Priority != g.priority:
		return false
	case a.State == "selected":
		return g.current == a.Path
	}
	return a.State == "present" || !g.manual
}

// describe returns the path's state for a diff.
func (g *linkGroup) describe(path string) *value.Dict {
	if !g.registered {
		return value.DictOf("state", "absent")
	}
	state := value.DictOf("state", "present", "path", path, "priority", g.priority, "link", g.link)
	if len(g.followers) > 0 {
		state.Set("subcommands", value.ListOf(g.followers...))
	}
	if g.manual && g.current != path { // so the Python module has it
		state.Set("state", "selected")
	}
	return state
}

var (
	// displayLine matches each line of dpkg's update-alternatives --display after the first.
	displayLine = lazyregexp.New(`^(?:  link best version is \S+|  link currently points to (\S+)|  link (\S+) is (/\S+)` +
		`|  (?:slave|follower) (\S+) is (/\S+)|(/\S+) - priority (\d{1,9})|  (?:slave|follower) (\S+): (/\S+))\n$`)
	word = lazyregexp.New(`^\w+$`)
)

func parseLinkGroup(display, name, path string) (*linkGroup, error) {
	unknown := native.HandBack("unexpected output from update-alternatives")
	heading, rest, _ := strings.Cut(display, "\n")
	group := &linkGroup{manual: heading == name+" - manual mode"}
	if !isASCII(display) || (!group.manual && heading != name+" - auto mode") {
		return nil, unknown
	}

	links, listed := map[string]any{}, ""
	for line := range strings.Lines(rest) {
		switch m := displayLine.FindStringSubmatch(line); {
		case m == nil:
			return nil, unknown
		case m[1] != "":
			group.current = m[1]
		case word.MatchString(m[2]):
			group.link = m[3]
		case m[4] != "":
			links[m[4]] = m[5]
		case m[6] != "":
			if listed = m[6]; listed == path {
				group.registered = true
				group.priority, _ = strconv.ParseInt(m[7], 10, 64) // at most nine digits
			}
		case m[8] != "" && listed == path:
			group.followers = append(group.followers, value.DictOf("name", m[8], "path", m[9], "link", links[m[8]]))
		}
	}
	return group, nil
}
