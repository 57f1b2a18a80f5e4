package importer

import (
	"slices"
	"strings"
)

// sourcePlugins are the inventory plugins of AWX's sources. The name of a plugin's file must end
// with the last part of its name.
var sourcePlugins = map[string]string{
	"ec2": "amazon.aws.aws_ec2", "azure_rm": "azure.azcollection.azure_rm", "gce": "google.cloud.gcp_compute",
	"vmware": "community.vmware.vmware_vm_inventory", "openstack": "openstack.cloud.openstack",
}

// useSources gives a job the sources of an inventory, with their credentials. It does so only if
// every source can be converted without selecting more hosts.
func (a *awx) useSources(p *project, j *job, o *object, name, id string) bool {
	about, sources := "inventory "+name, a.sources[id]
	if len(sources) > 0 && slices.ContainsFunc(o.object("related").objects("hosts"), disabled) {
		a.noteOnce(about, "Its sources are not converted, because they would include its disabled hosts. The inventory has the hosts of the export.")
		return false
	}
	configs, plain := make([][]byte, len(sources)), make([]bool, len(sources))
	for i, s := range sources {
		_, from := ref(s, "source_project")
		kind := s.text("source")
		ok := kind == "scm" && local(s.text("source_path")) != "" && a.projects[from] == p && slices.Contains([]string{"", p.settings.Branch}, s.text("scm_branch"))
		if vars, err := a.variables(s.get("source_vars")); sourcePlugins[kind] != "" && err == nil {
			vars["plugin"] = sourcePlugins[kind]
			if c := a.credential[credentialID(s.object("credential"))]; kind == "gce" && vars["projects"] == nil && c != nil {
				vars["projects"] = []any{c.object("inputs").text("project")}
			}
			var removed []string
			configs[i], removed, err = structured(vars)
			ok, plain[i] = err == nil && len(removed) == 0, a.isPlainSource(vars)
		}
		if !ok || s.text("host_filter")+s.text("enabled_var")+s.text("limit") != "" {
			a.noteOnce(about, "Its source %s (%s) is not converted, because of its type, project, filters or secret variables. The inventory has the hosts of the export.", s.text("name"), kind)
			return false
		}
	}
	if len(sources) == 0 {
		return false
	}
	if vars, err := a.variables(o.get("variables")); err != nil {
		j.lack("The variables of its inventory %s were omitted: %s.", name, err)
	} else if len(vars) > 0 {
		a.staticInventory(p, j, name, id, map[string]any{"vars": vars})
	}
	for i, s := range sources {
		title, path := s.text("name"), local(s.text("source_path"))
		if plugin := sourcePlugins[s.text("source")]; plugin != "" {
			path = p.file(id+"\x00"+title, name+" "+title, plugin[strings.LastIndex(plugin, "."):]+".yml", configs[i], plain[i])
			a.noteOnce(about, "Its source %s needs the plugin %s in the project's requirements. Playbooks can read the source's credential.", title, plugin)
		}
		j.inventory = append(j.inventory, path)
		if _, credential := ref(s, "credential"); credential != "" {
			a.login(p, j, s.object("credential"), true)
		}
	}
	a.noteOnce(about, "Each run reads its sources. Hosts and groups that were added or changed in AWX are not carried over.")
	return true
}

// inventoryChoices lets the requester choose the inventories without sources that are in the job's
// organization, and that every team that may run the job may use.
func (a *awx) inventoryChoices(p *project, j *job) {
	runners, use := a.holders(j, "run"), [2][]string{{"Admin", "Use", "Ad Hoc"}, {"Admin", "Inventory Admin"}}
	var omitted []string
	for _, id := range sortedKeys(a.inventoryOf) {
		o := a.inventoryOf[id]
		if organizationOf(id) != organizationOf(j.id) || id == j.inventoryID {
			continue
		}
		if len(a.sources[id]) > 0 || !empty(o.fields["kind"]) || slices.ContainsFunc(runners, func(t *team) bool { return !t.has(use, "inventory", id) }) {
			omitted = append(omitted, o.text("name"))
			continue
		}
		other := &job{}
		a.inventory(p, other, o.text("name"), id)
		j.choices = append(j.choices, other.inventory...)
	}
	j.noteNames("These inventories are dynamic, or not everyone who runs the job may use them, so they are not under launch: %s.", omitted)
}
