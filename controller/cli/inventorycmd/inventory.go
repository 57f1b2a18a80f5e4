package inventorycmd

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"
	"sync"

	"volant/controller/cli"
	"volant/controller/project/inventory"
	"volant/controller/project/lang/vars"
	"volant/controller/project/lang/yaml"
	"volant/internal/atomicfile"
	"volant/internal/py/pyjson"
	"volant/internal/py/pytoml"
	"volant/internal/py/value"
)

// options are those of the command.
type options struct {
	cli.VerbosityOptions
	cli.LockOptions
	cli.VaultOptions
	Inventory   []string `short:"i" sep:"none" aliases:"inventory-file" help:"Inventory file, directory or comma-separated host list. Can be repeated."`
	Limit       string   `short:"l" help:"Further limit the hosts to a pattern."`
	FlushCache  bool     `help:"Clear the fact cache of every host in the inventory."`
	PlaybookDir string   `help:"Use this directory as the playbook directory."`
	ExtraVars   []string `short:"e" sep:"none" help:"Set variables as key=value, YAML, JSON or @FILE. Can be repeated."`
	List        bool     `help:"Show all hosts."`
	Host        string   `help:"Show one host."`
	Graph       bool     `help:"Show the tree of groups."`
	Yaml        bool     `short:"y" help:"Print YAML instead of JSON."`
	Toml        bool     `help:"Print TOML instead of JSON."`
	Vars        bool     `help:"With --graph: also show variables."`
	Export      bool     `help:"With --list: format the output for reuse as an inventory."`
	Output      string   `help:"With --list: write to this file."`
	Domains     string   `placeholder:"NAME" help:"With --list: show only the failure domains that a rollout finds for by: NAME."`
	Version     bool     `help:"Show the version."`
	Group       string   `arg:"" optional:"" help:"The group to show with --graph."`
}

// coreArgs returns the command line of ansible-inventory, from which plugins get context.CLIARGS.
func (o *options) coreArgs() []string {
	args := []string{"ansible-inventory"}
	for name, values := range map[string][]string{
		"inventory": o.Inventory, "extra-vars": o.ExtraVars, "limit": {o.Limit},
		"playbook-dir": {o.PlaybookDir}, "host": {o.Host}, "output": {o.Output},
	} {
		for _, v := range values {
			if v != "" {
				args = append(args, "--"+name+"="+v)
			}
		}
	}
	for name, on := range map[string]bool{
		"list": o.List, "graph": o.Graph, "yaml": o.Yaml, "toml": o.Toml,
		"vars": o.Vars, "export": o.Export, "flush-cache": o.FlushCache,
	} {
		if on {
			args = append(args, "--"+name)
		}
	}
	if o.Verbose > 0 {
		args = append(args, "-"+strings.Repeat("v", o.Verbose))
	}
	if o.Group != "" {
		args = append(args, "--", o.Group)
	}
	return args
}

// inventoryMain shows hosts, groups and their variables.
func inventoryMain(ctx context.Context, p *cli.Process, args []string) error {
	var opt options
	if err := cli.Parse(p, &opt, "Show the inventory.", args); err != nil {
		return err
	}
	j, err := cli.Configure(p, opt.Verbose)
	if err != nil {
		return err
	}
	used := 0
	for _, on := range []bool{opt.List, opt.Host != "", opt.Graph} {
		if on {
			used++
		}
	}
	switch {
	case used == 0:
		return cli.OptionsError("No action selected, at least one of --host, --graph or --list needs to be specified.")
	case used > 1:
		return cli.OptionsError("Conflicting options used, only one of --host, --graph or --list can be used at the same time.")
	}
	j.Greet()
	if err := j.LoadSecrets(ctx, opt.VaultOptions); err != nil {
		return err
	}
	dir := j.PlaybookDir(opt.PlaybookDir)
	j.CommandLine = opt.coreArgs()
	defer j.EarlyPlugins(dir)()
	if err := j.Gather(ctx, opt.ExtraVars, opt.Inventory, dir, opt.FlushCache); err != nil {
		return err
	}
	basedir := cmp.Or(dir, j.Dir)
	if opt.Domains != "" {
		domains, err := j.Domains(ctx, basedir, opt.Domains)
		if err != nil {
			return err
		}
		return json.NewEncoder(p.Stdout).Encode(domains)
	}
	store := j.StoreOptions(ctx, basedir, nil)
	store.Dirs = inventory.NewVarsDirs(j.InventoryOptions(ctx), inventory.AtAll)
	r := &inventoryReport{
		inv: j.Inventory, store: vars.New(store), dirs: store.Dirs,
		dir: dir, basedir: basedir, export: opt.Export || j.Config.Bool("INVENTORY_EXPORT"),
		vars: opt.Vars, merge: j.Config.String("DEFAULT_HASH_BEHAVIOUR") == "merge",
	}
	text, err := r.text(opt.Host, opt.Graph, opt.Group, opt.Limit, opt.Yaml, opt.Toml)
	if err != nil {
		return err
	}
	if opt.Output == "" {
		j.Display.Print(text, "")
		return nil
	}
	if err := j.WriteFile(j.Absolute(opt.Output), []byte(text), atomicfile.Options{Mode: 0o666}); err != nil {
		return cli.PlainError("Unable to write to destination file %s: %s", value.Repr(opt.Output),
			strings.Replace(value.OSError(err, opt.Output), ": '", ": b'", 1))
	}
	return nil
}

// inventoryReport makes the outputs of the inventory command.
type inventoryReport struct {
	usualVars int // how many variables the last host had

	inv          *inventory.Inventory
	store        *vars.Store
	dirs         *inventory.VarsDirs
	dir, basedir string // --playbook-dir; that or the current directory
	export, vars bool
	merge        bool
}

func (r *inventoryReport) text(host string, graph bool, group, limit string, asYaml, asToml bool) (string, error) {
	if host == "" && limit != "" {
		if err := r.inv.Limit(limit); err != nil {
			return "", err
		}
	}
	var result any
	var err error
	switch {
	case host != "":
		hosts, err := r.inv.Select(host)
		if err != nil {
			return "", err
		}
		if len(hosts) != 1 {
			return "", cli.OptionsError("You must pass a single valid host to --host parameter")
		}
		if result, err = r.hostVars(hosts[0]); err != nil {
			return "", err
		}
	case graph:
		if group == "" {
			group = "all"
		}
		g := r.inv.Group(group)
		if g == nil {
			return "", cli.OptionsError("Pattern must be valid group name when using --graph")
		}
		lines, err := r.graph(g, 0, nil)
		return strings.Join(lines, "\n"), err
	case asYaml:
		result, err = r.tree(newSeen(), r.inv.Group("all"))
	case asToml:
		result, err = r.tables()
	default:
		result, err = r.script()
	}
	if err != nil {
		return "", err
	}
	switch {
	case asYaml:
		return yaml.Dump(result, yaml.Block(0))
	case asToml:
		d, _ := result.(*value.Dict)
		text, err := pytoml.Encode(d)
		if err != nil {
			return "", cli.PlainError("%s", err)
		}
		return text, nil
	}
	return pyjson.Indented(result, pyjson.Style{}), nil
}

// internalVars are variables that come from Volant or ansible-core and not from the
// inventory.
var internalVars = []string{
	"ansible_async_path", "ansible_collection_name", "ansible_config_file", "ansible_dependent_role_names",
	"ansible_diff_mode", "ansible_facts", "ansible_forks", "ansible_inventory_sources", "ansible_limit",
	"ansible_play_batch", "ansible_play_hosts", "ansible_play_hosts_all", "ansible_play_role_names",
	"ansible_playbook_python", "ansible_role_name", "ansible_role_names", "ansible_run_tags", "ansible_skip_tags",
	"ansible_verbosity", "ansible_version", "inventory_dir", "inventory_file", "inventory_hostname",
	"inventory_hostname_short", "groups", "group_names", "hostvars", "playbook_dir", "play_hosts", "role_name",
	"role_names", "role_path", "role_uuid",
	// These are not in ansible-core's list.
	"ansible_check_mode", "ansible_play_name", "omit", "vars", "environment", "undef",
}

// hostVars are the variables of a host: with --export only its own, else all that apply
// to it.
func (r *inventoryReport) hostVars(h *inventory.Host) (*value.Dict, error) {
	out := value.NewDict(r.usualVars)
	if r.export {
		v, err := r.withFiles(h.Vars, h)
		if err != nil {
			return nil, err
		}
		out.Update(v)
		return withoutInternal(out), nil
	}
	c, err := r.store.Host(h.Name, r.basedir)
	if err != nil {
		return nil, err
	}
	for name, v := range c.Except(internalSet()) {
		out.Set(name, v)
	}
	r.usualVars = out.Len()
	return out, nil
}

// internalSet is internalVars as a set.
var internalSet = sync.OnceValue(func() map[string]bool {
	set := map[string]bool{}
	for _, name := range internalVars {
		set[name] = true
	}
	return set
})

func (r *inventoryReport) withFiles(d *value.Dict, h *inventory.Host, groups ...*inventory.Group) (*value.Dict, error) {
	bases := r.inv.Bases()
	if r.dir != "" {
		bases = append(bases, r.dir)
	}
	for _, base := range bases {
		found, err := r.dirs.Vars(base, h, groups...)
		if err != nil {
			return nil, err
		}
		for _, more := range found {
			d = inventory.CombineVars(d, more, r.merge)
		}
	}
	return d, nil
}

func (r *inventoryReport) groupVars(g *inventory.Group) (*value.Dict, error) {
	d, err := r.withFiles(g.Vars, nil, g)
	if err != nil {
		return nil, err
	}
	d = d.Clone()
	if g.Priority != 1 {
		d.Set("ansible_group_priority", int64(g.Priority))
	}
	return withoutInternal(d), nil
}

func withoutInternal(d *value.Dict) *value.Dict {
	for _, name := range internalVars {
		d.Delete(name)
	}
	return d
}

// maxGraphDepth limits the depth of the tree. The inventory has no loops, but groups
// with many parents appear in many places.
const maxGraphDepth = 200

func graphName(name string, depth int) string {
	if depth == 0 {
		return name
	}
	return strings.Repeat("  |", depth) + "--" + name
}

func (r *inventoryReport) graph(g *inventory.Group, depth int, lines []string) ([]string, error) {
	if depth > maxGraphDepth {
		return nil, cli.PlainError("Groups are nested too deeply")
	}
	lines = append(lines, graphName("@"+g.Name+":", depth))
	var err error
	for _, c := range g.Children {
		if lines, err = r.graph(c, depth+1, lines); err != nil {
			return nil, err
		}
	}
	show := func(d *value.Dict, depth int) error {
		keys := d.Keys()
		slices.SortFunc(keys, func(a, b any) int { return strings.Compare(value.Str(a), value.Str(b)) })
		for _, k := range keys {
			v := d.Lookup(k)
			if secret, ok := v.(*value.Vault); ok && secret.Decrypt != nil {
				text, err := secret.Decrypt()
				if err != nil {
					return err
				}
				v = text
			}
			lines = append(lines, graphName("{"+value.Str(k)+" = "+value.Str(v)+"}", depth))
		}
		return nil
	}
	if g.Name != "all" {
		for _, h := range g.Hosts {
			lines = append(lines, graphName(h.Name, depth+1))
			if r.vars {
				d, err := r.hostVars(h)
				if err != nil {
					return nil, err
				}
				if err := show(d, depth+2); err != nil {
					return nil, err
				}
			}
		}
	}
	if r.vars {
		d, err := r.groupVars(g)
		if err != nil {
			return nil, err
		}
		if err := show(d, depth+1); err != nil {
			return nil, err
		}
	}
	return lines, nil
}

// available are the hosts that --limit leaves.
func (r *inventoryReport) available() (map[*inventory.Host]bool, []*inventory.Host, error) {
	hosts, err := r.inv.Select("all")
	m := make(map[*inventory.Host]bool, len(hosts))
	for _, h := range hosts {
		m[h] = true
	}
	return m, hosts, err
}

// script is the output for --list, in the form that inventory scripts have.
func (r *inventoryReport) script() (*value.Dict, error) {
	within, hosts, err := r.available()
	if err != nil {
		return nil, err
	}
	out := value.NewDict(0)
	done := map[*inventory.Group]bool{}
	var walk func(g *inventory.Group) error
	walk = func(g *inventory.Group) error {
		done[g] = true
		d := value.NewDict(3)
		if g.Name != "all" {
			l := &value.List{}
			for _, h := range g.Hosts {
				if within[h] {
					l.Items = append(l.Items, h.Name)
				}
			}
			if len(l.Items) > 0 {
				d.Set("hosts", l)
			}
		}
		children := &value.List{}
		for _, c := range g.Children {
			children.Items = append(children.Items, c.Name)
			if !done[c] {
				if err := walk(c); err != nil {
					return err
				}
			}
		}
		if len(children.Items) > 0 {
			d.Set("children", children)
		}
		if r.export {
			v, err := r.groupVars(g)
			if err != nil {
				return err
			}
			if v.Len() > 0 {
				d.Set("vars", markUnsafe(v))
			}
		}
		if d.Len() > 0 {
			out.Set(g.Name, d)
		}
		return nil
	}
	if err := walk(r.inv.Group("all")); err != nil {
		return nil, err
	}
	hostvars := value.NewDict(len(hosts))
	for _, h := range hosts {
		v, err := r.hostVars(h)
		if err != nil {
			return nil, err
		}
		for i := range v.Len() { // in place: v is made for this host
			_, e := v.At(i)
			v.SetAt(i, markUnsafe(e))
		}
		if v.Len() > 0 {
			hostvars.Set(h.Name, v)
		}
	}
	out.Set("_meta", value.DictOf("hostvars", hostvars, "profile", "inventory_legacy"))
	return out, nil
}

// seen is what the tree has shown already: variables and children are shown only once.
type seen struct {
	hosts  map[*inventory.Host]bool
	groups map[*inventory.Group]bool
}

func newSeen() *seen { return &seen{map[*inventory.Host]bool{}, map[*inventory.Group]bool{}} }

// tree is the output for --yaml: the group's name with its hosts, children and
// variables, or nothing if it has none.
func (r *inventoryReport) tree(s *seen, g *inventory.Group) (*value.Dict, error) {
	within, _, err := r.available()
	if err != nil {
		return nil, err
	}
	return r.subtree(s, within, g, 0)
}

func (r *inventoryReport) subtree(s *seen, within map[*inventory.Host]bool, g *inventory.Group, depth int) (*value.Dict, error) {
	if depth > maxGraphDepth {
		return nil, cli.PlainError("Groups are nested too deeply")
	}
	d := value.NewDict(3)
	children := value.NewDict(len(g.Children))
	for _, c := range g.Children {
		switch {
		case c.Name == "all":
		case s.groups[c]:
			children.Set(c.Name, value.NewDict(0))
		default:
			sub, err := r.subtree(s, within, c, depth+1)
			if err != nil {
				return nil, err
			}
			children.Update(sub)
			s.groups[c] = true
		}
	}
	if children.Len() > 0 {
		d.Set("children", children)
	}
	if g.Name != "all" {
		hosts := value.NewDict(len(g.Hosts))
		for _, h := range g.Hosts {
			if !within[h] {
				continue
			}
			v := value.NewDict(0)
			if !s.hosts[h] {
				s.hosts[h] = true
				var err error
				if v, err = r.hostVars(h); err != nil {
					return nil, err
				}
			}
			hosts.Set(h.Name, v)
		}
		if hosts.Len() > 0 {
			d.Set("hosts", hosts)
		}
	}
	if r.export {
		v, err := r.groupVars(g)
		if err != nil {
			return nil, err
		}
		if v.Len() > 0 {
			d.Set("vars", v)
		}
	}
	if d.Len() == 0 {
		return value.NewDict(0), nil
	}
	return value.DictOf(g.Name, d), nil
}

// tables is the output for --toml: a table for each group.
func (r *inventoryReport) tables() (*value.Dict, error) {
	within, _, err := r.available()
	if err != nil {
		return nil, err
	}
	top := r.inv.Group("all")
	out := value.NewDict(0)
	shown := map[*inventory.Host]bool{}
	var walk func(g *inventory.Group, depth int) error
	walk = func(g *inventory.Group, depth int) error {
		if depth > maxGraphDepth {
			return cli.PlainError("Groups are nested too deeply")
		}
		d := value.NewDict(3)
		children := &value.List{}
		for _, c := range g.Children {
			if c.Name == "ungrouped" && len(c.Hosts) == 0 {
				continue
			}
			if g != top {
				children.Items = append(children.Items, c.Name)
			}
			if err := walk(c, depth+1); err != nil {
				return err
			}
		}
		if len(children.Items) > 0 {
			d.Set("children", children)
		}
		if g != top {
			hosts := value.NewDict(len(g.Hosts))
			for _, h := range g.Hosts {
				if !within[h] {
					continue
				}
				v := value.NewDict(0)
				if !shown[h] {
					shown[h] = true
					var err error
					if v, err = r.hostVars(h); err != nil {
						return err
					}
				}
				hosts.Set(h.Name, v)
			}
			if hosts.Len() > 0 {
				d.Set("hosts", hosts)
			}
		}
		if r.export {
			v, err := r.groupVars(g)
			if err != nil {
				return err
			}
			if v.Len() > 0 {
				d.Set("vars", v)
			}
		}
		if d.Len() > 0 {
			out.Set(g.Name, d)
		}
		return nil
	}
	return out, walk(top, 0)
}

// markUnsafe marks the strings below v that the operator did not write, for
// output that is read back as an inventory.
func markUnsafe(v any) any {
	switch v := v.(type) {
	case string:
		return value.DictOf("__ansible_unsafe", v)
	case *value.List:
		out := &value.List{Items: make([]any, len(v.Items))}
		for i, e := range v.Items {
			out.Items[i] = markUnsafe(e)
		}
		return out
	case *value.Dict:
		out := value.NewDict(v.Len())
		for k, e := range v.All() {
			out.Set(k, markUnsafe(e))
		}
		return out
	}
	return v
}
